// Batches of versions from another site, which are decided about first and then written together.
import { type ConflictResolver, resolvers } from 'coxswain/conflicts';
import { proposeWrites } from 'coxswain/kv';
import type { VersionPlan, VersionReceiver } from 'coxswain/sync';
import { canonicalJson, type Vector, type Version } from 'coxswain/versions';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { Site } from '../../support/sync/site.ts';
import { checkAsync } from '../../support/versions/runs.ts';

const { custom, keepBoth, lastWriterWins, manual, threeWayJson } = resolvers;
const contentOf = async (site: Site, key: string) => (await site.versions.getCurrent(key))?.content;

/** Two sites, each with these values of its own. */
async function sitesWith(here: Record<string, unknown>, there: Record<string, unknown>) {
  const [eu, us] = [await Site.create('eu'), await Site.create('us')];
  for (const [key, value] of Object.entries(here)) await eu.versions.createVersion(key, value);
  us.timeMs++;
  for (const [key, value] of Object.entries(there)) await us.versions.createVersion(key, value);
  const sent = Object.keys(here).map((key) => eu.latest(key));
  return { eu, us, sent };
}

const write = ({ options }: Site, { conditions, writes }: VersionPlan) =>
  proposeWrites(options.proposer, { writes, conditions });

/** Applies a batch as a sync engine does. */
async function take(site: Site, receiver: VersionReceiver<unknown>, versions: readonly Version[]) {
  const plan = await receiver.plan(versions, {});
  if (plan.writes.length > 0) await write(site, plan);
  await receiver.renew(plan.open);
  return plan;
}

describe('a plan', () => {
  it('puts a transaction whose middle key conflicts into one command', async () => {
    const { us, sent } = await sitesWith({ a: 1, b: { x: 1 }, c: 3 }, { b: { y: 2 } });
    const { revision } = us.machine;
    const { receptions } = await take(us, us.receiver(), sent);
    expect(receptions.map(({ type }) => type)).toEqual(['taken', 'resolved', 'taken']);
    const change = us.machine.changeAfter(revision, { name: 'n', isPrefix: true });
    expect(change?.versions.map(({ key }) => key)).toEqual(['a', 'b', 'b eu@1', 'c']);
    expect(change?.revision).toBe(us.machine.revision);
    expect(await contentOf(us, 'b')).toEqual({ x: 1, y: 2 });
  });

  it.each([
    { how: 'with the machine', machine: {} },
    { how: 'through the proposer', machine: { machine: undefined } },
  ])('is refused if a key was written since, and succeeds again: $how', async ({ machine }) => {
    const { us, sent } = await sitesWith({ a: 1, b: 2 }, {});
    const receiver = us.receiver(machine);
    const early = await receiver.plan(sent, {});
    await us.versions.createVersion('b', 'since');
    const { revision } = us.machine;
    await expect(write(us, early)).rejects.toMatchObject({ code: 'ERR_CONDITION' });
    expect(us.machine.revision).toBe(revision);
    const { receptions } = await take(us, receiver, sent);
    expect(receptions.map(({ type }) => type)).toEqual(['taken', 'resolved']);
  });

  it('is refused if a key was deleted since', async () => {
    const { eu, us, sent } = await sitesWith({ a: 1 }, {});
    await take(us, us.receiver(), sent);
    await eu.versions.createVersion('a', 2);
    const early = await us.receiver().plan([eu.latest('a')], {});
    await us.versions.deleteCurrent('a');
    await expect(write(us, early)).rejects.toMatchObject({ code: 'ERR_CONDITION' });
  });

  it('gives each of two merges its own author and its own label', async () => {
    const base = { x: 0, y: 0 };
    const { eu, us, sent } = await sitesWith({ a: base, b: base }, {});
    await take(us, us.receiver(), sent);
    for (const key of ['a', 'b']) {
      await eu.versions.createVersion(key, { x: 1, y: 0 });
      await us.versions.createVersion(key, { x: 0, y: 1 });
    }
    const resolver = resolvers.route<unknown>(
      [
        {
          match: ({ key }) => key === 'a',
          use: custom('mine', () => ({ type: 'merged', value: 7 }), { deterministic: true }),
        },
      ],
      threeWayJson(),
    );
    await take(us, us.receiver({ resolver }), [eu.latest('a'), eu.latest('b')]);
    const merges = ['a', 'b'].map((key) => us.latest(key));
    expect(merges.map(({ createdBy }) => createdBy)).toEqual(['mine', 'threeWayJson']);
    expect(merges.map(({ labels }) => labels?.['merge-of'])).toEqual([
      expect.stringMatching(/eu@1:3\*.*us@1:3\*/),
      expect.stringMatching(/eu@1:4\*.*us@1:4\*/),
    ]);
    expect(await contentOf(us, 'b')).toEqual({ x: 1, y: 1 });
  });

  it('ignores a version whose deletion was forgotten here, and applies a new one', async () => {
    const { us, sent } = await sitesWith({ a: 1, b: 2 }, {});
    for (const machine of [{}, { machine: undefined }]) {
      const { receptions, writes } = await us.receiver(machine).plan(sent, { 'eu@1': 1 });
      expect(receptions).toEqual([{ type: 'known' }, { type: 'taken' }]);
      expect(writes.map(({ key }) => key)).toEqual(['b']);
    }
  });

  it('does not bring back a key that was deleted twice, if only one deletion came', async () => {
    const { eu, us, sent } = await sitesWith({ a: 1 }, {});
    await take(us, us.receiver(), sent);
    await write(eu, { writes: [{ namespace: 'n', key: 'a', delete: true }] } as never);
    await take(us, us.receiver(), [eu.latest('a')]);
    await eu.versions.createVersion('a', 2);
    const between = eu.latest('a');
    const knowing = (revision: number) => us.receiver().plan([between], { 'eu@1': revision });
    expect((await knowing(between.revision - 1)).receptions).toEqual([{ type: 'taken' }]);
    expect((await knowing(between.revision + 1)).receptions).toEqual([{ type: 'known' }]);
  });

  it('does not bring back a deleted key whose context includes another site', async () => {
    const { us, sent } = await sitesWith({ a: 1 }, {});
    const [version] = sent as [Version];
    const ctx = { ...version.stamp.ctx, 'ap@1': 9 };
    const heard = { ...version, stamp: { ...version.stamp, ctx } };
    const { receptions } = await us.receiver().plan([heard], { 'eu@1': 1 });
    expect(receptions).toEqual([{ type: 'known' }]);
    // A settled one is a decision, which also stands for the write of that site.
    const settled = await us.receiver().plan([{ ...heard, settled: true }], { 'eu@1': 1 });
    expect(settled.receptions).toEqual([{ type: 'taken' }]);
  });

  it('writes nothing for versions that are known', async () => {
    const { us, sent } = await sitesWith({ a: 1, b: 2 }, { b: 3 });
    await take(us, us.receiver(), sent);
    const { conditions, open, receptions, writes } = await us.receiver().plan(sent, {});
    expect({ conditions, open, writes }).toEqual({ conditions: [], open: [], writes: [] });
    expect(receptions).toEqual([{ type: 'known' }, { type: 'known' }]);
  });

  it('does not call the proposer for 1000 versions without a conflict', async () => {
    const eu = await Site.create('eu');
    const us = await Site.create('us');
    const keys = Array.from({ length: 1000 }, (_, at) => `key-${at}`);
    await proposeWrites(eu.options.proposer, {
      writes: keys.map((key) => ({ namespace: 'n', key, content: Buffer.from('1') })),
    });
    // A conflict about another key makes no difference.
    await us.versions.createVersion('other', 1);
    await eu.versions.createVersion('other', 2);
    await us.receiver().receive(eu.latest('other'));
    const never = async () => {
      throw new Error('the proposer was called');
    };
    const receiver = us.receiver({ proposer: { propose: never, read: never } });
    const versions = keys.map((key) => eu.latest(key));
    const plan = await receiver.plan(versions, {});
    expect(plan.receptions.every(({ type }) => type === 'taken')).toBe(true);
    await write(us, plan);
    expect((await receiver.plan(versions, {})).writes).toEqual([]);
  });

  it('rejects versions that are malformed, of another namespace or a nameless site', async () => {
    const { us, sent } = await sitesWith({ a: 1 }, {});
    const [version] = sent as [Version];
    const { stamp } = version;
    const nameless = { ...stamp, dot: { site: 'local@1', revision: 1 }, ctx: { 'local@1': 1 } };
    for (const [wrong, message] of [
      [{ ...version, namespace: 'other' }, "'other'"],
      [{ ...version, stamp: nameless }, "a 'site'"],
      [{ ...version, stamp: { ...stamp, ctx: undefined } }, 'stamp.ctx'],
      [{ ...version, key: 7 }, 'key'],
      [undefined, 'an object'],
    ] as const) {
      for (const machine of [{}, { machine: undefined }]) {
        const planned = us.receiver(machine).plan([version, wrong as Version], {});
        const error = { code: 'ERR_VERSION_RECORD', message: expect.stringContaining(message) };
        await expect(planned).rejects.toMatchObject(error);
      }
    }
    const code = 'ERR_INVALID_OPTION';
    await expect(us.receiver().plan(version as never, {})).rejects.toMatchObject({ code });
    await expect(us.receiver().plan(sent, undefined as never)).rejects.toMatchObject({ code });
  });
});

describe('copies that keepBoth makes', () => {
  it('give way to a received version of the same key', async () => {
    const both = { k: 'here', 'k~eu': 'mine' };
    const { us, sent } = await sitesWith(both, { k: 'there' });
    for (const versions of [sent, [...sent].reverse()]) {
      const { writes } = await us.receiver({ resolver: keepBoth() }).plan(versions, {});
      const copies = writes.filter(({ key }) => key === 'k~eu');
      expect(copies).toMatchObject([{ received: { take: 'source' } }]);
    }
    const receiver = us.receiver({ resolver: keepBoth() });
    await take(us, receiver, sent);
    expect(await contentOf(us, 'k~eu')).toBe('mine');
    const stored = await receiver.conflicts.get('k eu@1');
    expect(stored?.conflict.source.content).toBe('here');
  });

  it('are both kept if two of them would have the same key', async () => {
    // `k` from the site `a~b` and `k~a` from the site `b` are both copied to `k~a~b`.
    const [ab, b, us] = [await Site.create('a~b'), await Site.create('b'), await Site.create('us')];
    await ab.versions.createVersion('k', 'first');
    await b.versions.createVersion('k~a', 'second');
    us.timeMs++;
    for (const key of ['k', 'k~a']) await us.versions.createVersion(key, 'there');
    await take(us, us.receiver({ resolver: keepBoth() }), [ab.latest('k'), b.latest('k~a')]);
    const copies = [...us.machine.siteLog.behind('n', 'k~a')].map(({ key }) => contentOf(us, key));
    expect((await Promise.all(copies)).sort()).toEqual(['first', 'second']);
  });
});

describe('conflicts in one plan', () => {
  const keys = { a: 'here', b: 'here', c: 'here' };
  const others = { a: 'there', b: 'there', c: 'there' };

  it('stay open one by one: a resolver that fails for one decides about the others', async () => {
    const { us, sent } = await sitesWith(keys, others);
    const failing = custom<unknown>(
      'mine',
      async ({ key }) => {
        if (key === 'b') throw new Error('no idea');
        return { type: 'source' };
      },
      { deterministic: false },
    );
    const { receptions } = await take(us, us.receiver({ resolver: failing }), sent);
    expect(receptions.map(({ type }) => type)).toEqual(['resolved', 'open', 'resolved']);
    expect([await contentOf(us, 'a'), await contentOf(us, 'b')]).toEqual(['here', 'there']);
  });

  it('never exceed maxConflicts, and resolved ones make room', async () => {
    const { us, sent } = await sitesWith({ ...keys, d: 'here' }, { ...others, d: 'there' });
    const receiver = us.receiver({ maxConflicts: 3, resolver: lastWriterWins() });
    await take(us, receiver, sent.slice(0, 2));
    const plan = await receiver.plan(sent.slice(2), {});
    await expect(write(us, plan)).rejects.toMatchObject({ code: 'ERR_QUEUE_FULL' });
    expect(await receiver.makeRoom()).toBe(true);
    await take(us, receiver, sent.slice(2));
    const left: string[] = [];
    for await (const { conflict } of receiver.conflicts.list()) left.push(conflict.key);
    expect(left).toEqual(['b', 'c', 'd']);
  });

  it('are refused if they are more than maxConflicts', async () => {
    const { us, sent } = await sitesWith(keys, others);
    const planned = us.receiver({ maxConflicts: 2 }).plan(sent, {});
    const error = { code: 'ERR_QUEUE_FULL', message: expect.stringContaining('maxConflicts') };
    await expect(planned).rejects.toMatchObject(error);
  });

  it('leave no room if all are open', async () => {
    const { us, sent } = await sitesWith(keys, others);
    const receiver = us.receiver({ maxConflicts: 2, resolver: manual() });
    await take(us, receiver, sent.slice(0, 2));
    await expect(take(us, receiver, sent.slice(2))).rejects.toMatchObject({
      code: 'ERR_QUEUE_FULL',
    });
    expect(await receiver.makeRoom()).toBe(false);
  });

  it('are compared again when another site has resolved them', async () => {
    const { eu, us, sent } = await sitesWith({ a: 'here' }, { a: 'there' });
    const receiver = us.receiver({ resolver: manual() });
    await take(us, receiver, sent);
    const asia = await Site.create('asia');
    for (const site of [eu, us]) await asia.receiver().receive(site.latest('a'));
    await asia.versions.createVersion('a', 'of both');
    const { open } = await take(us, receiver, [asia.latest('a')]);
    expect(open).toEqual(['a eu@1']);
    expect(await receiver.conflicts.get('a eu@1')).toMatchObject({ isOpen: false });
  });
});

type Step = { readonly at: number; readonly key: string; readonly value: number };

const KEYS = ['a', 'b', 'c'];
const step: fc.Arbitrary<Step> = fc.record({
  at: fc.nat(5),
  key: fc.constantFrom(...KEYS),
  value: fc.nat(3),
});

/**
 * Three sites after these steps, of which only `us` has this resolver. The same steps always have
 * the same result.
 */
async function play(steps: readonly Step[], resolver: ConflictResolver<unknown> | undefined) {
  const names = ['eu', 'us', 'asia'];
  const sites = (await Promise.all(names.map((name) => Site.create(name)))) as [Site, Site, Site];
  const options = resolver === undefined ? {} : { resolver };
  for (const { at, key, value } of steps) {
    const site = sites[at % 3] as Site;
    const other = sites[(at + 1 + (value % 2)) % 3] as Site;
    site.timeMs++;
    if (at < 3) {
      if (value > 0) await site.versions.createVersion(key, { [`${site.options.by}`]: value });
      else if ((await contentOf(site, key)) !== undefined) await site.versions.deleteCurrent(key);
    } else {
      const [version] = versionsOf(other, [key]);
      if (version !== undefined) await site.receiver(at === 4 ? options : {}).receive(version);
    }
  }
  const [eu, us] = sites;
  us.timeMs++;
  return { us, sent: versionsOf(eu, KEYS), options };
}

function versionsOf({ machine }: Site, keys: readonly string[]): readonly Version[] {
  return keys.flatMap((key) => {
    return machine.query({ type: 'history', namespace: 'n', key, limit: 1 }).versions;
  });
}

/** The keys and the conflicts of a site, without the revisions, which may differ. */
async function stateOf(site: Site): Promise<unknown> {
  const own = site.machine.settings.site;
  const contextOf = ({ stamp }: Version): Vector => ({ ...stamp.ctx, [own]: 1 });
  const keys = [...KEYS, ...KEYS.flatMap((key) => [`${key}~eu`, `${key}~us`, `${key}~asia`])];
  const state: unknown[] = versionsOf(site, keys).map((version) => {
    const { checksum, createdBy, key, kind, reason = '', version: number } = version;
    const merged = Object.keys(version.labels ?? {});
    return { ctx: contextOf(version), checksum, createdBy, key, kind, merged, number, reason };
  });
  for await (const stored of site.receiver().conflicts.list()) {
    const { by, conflict, id, isOpen, outcome, reason = '' } = stored;
    const sides = [conflict.source.checksum, conflict.target.checksum];
    state.push({ by, id, isOpen, outcome, reason, sides, base: conflict.base?.checksum ?? '' });
  }
  return state.map((each) => canonicalJson(each as never));
}

it.each<[string, ConflictResolver<unknown> | undefined]>([
  ['the default', undefined],
  ['manual', manual()],
  ['lastWriterWins', lastWriterWins()],
  ['keepBoth', keepBoth()],
])('a batch has the same effect as its versions one by one, with %s', async (_, resolver) => {
  await checkAsync(fc.array(step, { maxLength: 30, size: 'max' }), async (steps) => {
    const [together, apart] = [await play(steps, resolver), await play(steps, resolver)];
    const { receptions } = await take(
      together.us,
      together.us.receiver(together.options),
      together.sent,
    );
    const single: unknown[] = [];
    for (const version of apart.sent) {
      single.push(await apart.us.receiver(apart.options).receive(version));
    }
    expect(receptions).toEqual(single);
    expect(await stateOf(together.us)).toEqual(await stateOf(apart.us));
  });
});

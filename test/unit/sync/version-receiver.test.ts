// The outcomes of versions from other sites.
import { CoxswainError } from 'coxswain';
import { type ConflictResolver, resolvers } from 'coxswain/conflicts';
import { type KvCommand, KvMachine, type KvProposer } from 'coxswain/kv';
import { ManualClock } from 'coxswain/testkit';
import { describe, expect, it } from 'vitest';
import { Site } from '../../support/sync/site.ts';

const { custom, keepBoth, lastWriterWins, manual, siteWins } = resolvers;

/** Two sites that have written one key at the same time, on a common version. */
async function apart(here: unknown = { a: 2, b: 1 }, there: unknown = { a: 1, b: 2 }) {
  const eu = await Site.create('eu');
  const us = await Site.create('us');
  await eu.versions.createVersion('k', { a: 1, b: 1 });
  await us.receiver().receive(eu.latest());
  await eu.versions.createVersion('k', here);
  us.timeMs++;
  await us.versions.createVersion('k', there);
  return { eu, us };
}

const contentOf = async (site: Site, key = 'k') => (await site.versions.getCurrent(key))?.content;

describe('a received version', () => {
  it('replaces an older one, and is ignored when it is older: lag is no conflict', async () => {
    const [eu, us] = [await Site.create('eu'), await Site.create('us')];
    const first = await eu.versions.createVersion('k', 1);
    await eu.versions.createVersion('k', 2);
    const receiver = us.receiver();
    expect(await receiver.receive(eu.latest())).toEqual({ type: 'taken' });
    const { revision } = us.machine;
    expect(await receiver.receive(eu.latest())).toEqual({ type: 'known' });
    const old = eu.machine.query({ type: 'get', namespace: 'n', key: 'k', version: first.version });
    expect(await receiver.receive(old.versions[0] ?? eu.latest())).toEqual({ type: 'known' });
    expect([await contentOf(us), us.machine.revision]).toEqual([2, revision]);
  });

  it('is merged on the common ancestor, and both sites end with one version', async () => {
    const { eu, us } = await apart();
    const [here, there] = [eu.latest(), us.latest()];
    expect(await eu.receiver().receive(there)).toMatchObject({ type: 'resolved' });
    expect(await us.receiver().receive(here)).toMatchObject({ type: 'resolved' });
    expect([await contentOf(eu), await contentOf(us)]).toEqual([
      { a: 2, b: 2 },
      { a: 2, b: 2 },
    ]);
    await eu.receiver().receive(us.latest());
    await us.receiver().receive(eu.latest());
    expect(eu.latest().stamp).toEqual(us.latest().stamp);
  });

  it('can be kept beside the local one, under a key of its own', async () => {
    const { eu, us } = await apart('here', 'there');
    const [here, there] = [eu.latest(), us.latest()];
    await eu.receiver({ resolver: keepBoth() }).receive(there);
    await us.receiver({ resolver: keepBoth() }).receive(here);
    for (const site of [eu, us]) {
      expect([await contentOf(site), await contentOf(site, 'k~eu')]).toEqual(['there', 'here']);
    }
    expect(eu.latest().stamp).toEqual(us.latest().stamp);
  });

  it('is refused when it is malformed or from another namespace', async () => {
    const { eu, us } = await apart();
    const receiver = us.receiver();
    const version = eu.latest();
    const wrong = { ...version, content: Buffer.from('7') };
    const foreign = { ...version, namespace: 'other' };
    for (const each of [wrong, foreign, { ...version, checksum: 'x' }]) {
      const code = 'ERR_VERSION_RECORD';
      await expect(receiver.receive(each)).rejects.toMatchObject({ code });
    }
    expect(await contentOf(us)).toEqual({ a: 1, b: 2 });
  });
});

it('a version from a site without a name is refused', async () => {
  const [one, other] = [await KvMachine.create(), await KvMachine.create()].map(
    (machine) => new Site(machine, 'ann'),
  ) as [Site, Site];
  for (const site of [one, other]) await site.versions.createVersion('k', site === one);
  const received = other.receiver().receive(one.latest());
  await expect(received).rejects.toMatchObject({ message: expect.stringContaining("a 'site'") });
});

it.each([1, 2, 3])(
  'a merge is recorded with its author under machine version %i',
  async (version) => {
    const { eu, us } = await apart();
    Object.assign(us.machine, { version });
    expect(await us.receiver().receive(eu.latest())).toMatchObject({ type: 'resolved' });
    const labels = { 'merge-of': expect.stringContaining('eu@1:2*') };
    expect(us.latest()).toMatchObject({ createdBy: 'threeWayJson', kind: 'merge', labels });
  },
);

describe('a resolver that fails', () => {
  const never = () => new Promise<never>(() => undefined);
  const long = { type: 'deferred', reason: `${'x'.repeat(299)}\u{1F600}` } as const;
  const date = { type: 'merged', value: new Date(0) };
  const throwing = () => {
    throw new Error('no idea');
  };
  it.each<[string, ConflictResolver<unknown>, RegExp]>([
    ['throws', custom('mine', throwing, { deterministic: false }), /mine failed: it threw Error$/],
    ['never settles', custom('mine', never, { deterministic: false }), /within 70 ms/],
    ['gives a very long reason', custom('mine', () => long, { deterministic: false }), /^x+.$/u],
    ['passes without a base', siteWins([]), /same-rank/],
    [
      'merges to a value that cannot be encoded',
      custom('mine', () => date as never, { deterministic: false }),
      /JSON/,
    ],
    [
      'answers with a number',
      custom('mine', () => 7 as never, { deterministic: false }),
      /not a resolution/,
    ],
  ])('and %s leaves the conflict open and the key unchanged', async (_, resolver, reason) => {
    const { eu, us } = await apart();
    const clock = new ManualClock();
    const receiver = us.receiver({ resolver, clock, resolverTimeoutMs: 70 });
    const received = receiver.receive(eu.latest());
    await clock.advance(100);
    const reception = await received;
    expect(reception).toMatchObject({ type: 'open' });
    const stored = 'id' in reception ? await receiver.conflicts.get(reception.id) : undefined;
    expect(stored?.reason).toMatch(reason);
    expect(stored).toMatchObject({ isOpen: true, conflict: { source: { content: { a: 2 } } } });
    expect(await contentOf(us)).toEqual({ a: 1, b: 2 });
  });
});

describe('ConflictStore', () => {
  it('keeps both sides and the base of a conflict until it is resolved', async () => {
    const { eu, us } = await apart();
    const receiver = us.receiver({ resolver: manual() });
    await receiver.receive(eu.latest());
    const { revision } = us.machine;
    expect(await receiver.receive(eu.latest())).toMatchObject({ type: 'open' });
    expect(us.machine.revision, 'one conflict is recorded once').toBe(revision);
    for await (const stored of receiver.conflicts.list({ isOpen: true })) {
      expect(stored.conflict.base?.content).toEqual({ a: 1, b: 1 });
      await receiver.conflicts.resolve(stored, { type: 'source', by: 'ann' }, { reason: 'call' });
    }
    expect(await contentOf(us)).toEqual({ a: 2, b: 1 });
    const [stored] = await all(receiver.conflicts.list({ isOpen: false }));
    expect(stored).toMatchObject({ by: 'ann', reason: 'call', outcome: 'source' });
    expect(await eu.receiver({ resolver: manual() }).receive(us.latest())).toEqual({
      type: 'taken',
    });
  });

  it('keeps the later of two received versions when the earlier one arrives again', async () => {
    const { eu, us } = await apart();
    const early = eu.latest();
    const receiver = us.receiver({ resolver: manual() });
    await receiver.receive(early);
    await eu.versions.createVersion('k', 'later');
    await receiver.receive(eu.latest());
    expect(await receiver.receive(early)).toEqual({ type: 'known' });
    const [stored, ...others] = await all(receiver.conflicts.list());
    expect(stored?.conflict.source.content).toBe('later');
    expect(others).toEqual([]);
  });

  it('records a decision in the same transaction as its effect', async () => {
    const { eu, us } = await apart();
    const receiver = us.receiver({ resolver: lastWriterWins() });
    await receiver.receive(eu.latest());
    const transaction = us.machine.changeAfter(us.machine.revision - 1, {
      name: 'n',
      isPrefix: true,
    });
    expect(transaction?.versions.map(({ namespace }) => namespace)).toEqual(['n', 'n.conflicts']);
  });

  it('keeps the older side as a copy if a person decides for both', async () => {
    const { eu, us } = await apart('older', 'newer');
    const receiver = us.receiver({ resolver: manual() });
    const { id } = await receiver.receive(eu.latest());
    await receiver.conflicts.resolve(await receiver.conflicts.get(id), { type: 'both', by: 'ann' });
    expect([await contentOf(us), await contentOf(us, 'k~eu')]).toEqual(['newer', 'older']);
    expect(await eu.receiver().receive(us.latest())).toEqual({ type: 'taken' });
  });

  it('makes no second copy if a person decides for both again', async () => {
    const { eu, us } = await apart('older', 'newer');
    const receiver = us.receiver({ resolver: keepBoth() });
    const { id } = await receiver.receive(eu.latest());
    await receiver.conflicts.resolve(await receiver.conflicts.get(id), { type: 'both', by: 'ann' });
    const keys = Array.from(us.machine.siteLog.behind('n', ''), ({ key, version }) => [
      key,
      version,
    ]);
    expect(keys.slice(1)).toEqual([['k~eu', 1]]);
  });

  it('deletes the key if a person decides for the side that has deleted it', async () => {
    const { eu, us } = await apart();
    await eu.versions.deleteCurrent('k');
    const receiver = us.receiver({ resolver: manual() });
    const { id } = await receiver.receive(eu.latest());
    const decision = { type: 'source', by: 'ann' } as const;
    await receiver.conflicts.resolve(await receiver.conflicts.get(id), decision);
    expect(us.latest().deleted).toBe(true);
  });

  it('lists the other conflicts before it fails for a damaged record', async () => {
    const { eu, us } = await apart();
    const receiver = us.receiver({ resolver: manual() });
    await receiver.receive(eu.latest());
    const content = Uint8Array.of(0xc1);
    const writes = [{ namespace: 'n.conflicts', key: 'a eu@1', content }];
    await us.options.proposer.propose({ type: 'write', writes });
    const list = receiver.conflicts.list();
    const error = { code: 'ERR_VERSION_RECORD' };
    expect((await list.next()).value).toMatchObject({ conflict: { key: 'k' } });
    await expect(list.next()).rejects.toMatchObject(error);
    await expect(receiver.conflicts.about('a')).rejects.toMatchObject(error);
  });

  it('leaves the ancestor out of a long record, and keeps both sides', async () => {
    const [eu, us] = [await Site.create('eu'), await Site.create('us')];
    const [base, ofEu, ofUs] = ['a', 'b', 'c'].map((letter) => letter.repeat(200_000));
    const receiver = us.receiver({ resolver: manual() });
    await eu.versions.createVersion('k', base);
    await receiver.receive(eu.latest());
    await eu.versions.createVersion('k', ofEu);
    await us.versions.createVersion('k', ofUs);
    const { conflict } = await receiver.conflicts.get((await receiver.receive(eu.latest())).id);
    const sides = [conflict.base, conflict.source, conflict.target];
    expect(sides.map((side) => side?.content)).toEqual([undefined, ofEu, ofUs]);
  });

  it('lets a person resolve a conflict again, with another decision', async () => {
    const { eu, us } = await apart();
    const receiver = us.receiver();
    const { conflicts } = receiver;
    await receiver.receive(eu.latest());
    const [merged] = await all(conflicts.list());
    if (merged === undefined) throw new Error('it was recorded');
    await conflicts.resolve(merged, { type: 'target', by: 'ann' });
    expect(await contentOf(us)).toEqual({ a: 1, b: 2 });
    await expect(conflicts.resolve(merged, { type: 'source', by: 'bob' })).rejects.toMatchObject({
      code: 'ERR_CONDITION',
    });
    const [again] = await all(conflicts.list());
    if (again !== undefined)
      await conflicts.resolve(again, { type: 'merged', value: 7, by: 'bob' });
    expect(await contentOf(us)).toBe(7);
  });

  it('reports the right outcome although another call has renewed the conflict', async () => {
    const { eu, us } = await apart();
    await us.receiver({ resolver: manual() }).receive(eu.latest());
    await eu.receiver({ resolver: lastWriterWins() }).receive(us.latest());
    await eu.versions.createVersion('k', 'of both');
    const { proposer } = us.options;
    const raced: typeof proposer = {
      read: proposer.read,
      propose: async (command, wait) => {
        const isRecord = command.type === 'write' && command.writes[0]?.namespace !== 'n';
        if (isRecord) await proposer.propose({ type: 'write', writes: command.writes });
        return proposer.propose(command, wait);
      },
    };
    expect(await us.receiver({ proposer: raced }).receive(eu.latest())).toEqual({ type: 'taken' });
  });

  it('refuses a decision if the key was written since', async () => {
    const { eu, us } = await apart();
    const { conflicts } = us.receiver();
    await us.receiver({ resolver: manual() }).receive(eu.latest());
    const [open] = await all(conflicts.list());
    if (open === undefined) throw new Error('it was recorded');
    await us.versions.createVersion('k', 'since');
    const code = 'ERR_CONDITION';
    const source = { type: 'source', by: 'ann' } as const;
    await expect(conflicts.resolve(open, source)).rejects.toMatchObject({ code });
    const [renewed] = await all(conflicts.list());
    expect(renewed).toMatchObject({ isOpen: true, conflict: { target: { content: 'since' } } });
    if (renewed !== undefined) await conflicts.resolve(renewed, source);
    expect(await contentOf(us)).toEqual({ a: 2, b: 1 });
  });

  it('shows the present version of the key after another site has decided', async () => {
    const { eu, us } = await apart();
    const receiver = us.receiver({ resolver: manual() });
    await receiver.receive(eu.latest());
    await eu.receiver().receive(us.latest());
    await receiver.receive(eu.latest());
    const [settled] = await all(receiver.conflicts.list());
    const target = { content: { a: 2, b: 2 } };
    expect(settled).toMatchObject({ isOpen: false, outcome: 'target', conflict: { target } });
  });

  it('is limited in size: resolved conflicts make room, open ones never do', async () => {
    const [eu, us] = [await Site.create('eu'), await Site.create('us')];
    const options = { maxConflicts: 2 };
    const receive = async (key: string, resolver: ConflictResolver<unknown>) => {
      await eu.versions.createVersion(key, 'here');
      await us.versions.createVersion(key, 'there');
      us.timeMs++;
      return us.receiver({ ...options, resolver }).receive(eu.latest(key));
    };
    await receive('a', lastWriterWins());
    await receive('b', lastWriterWins());
    await receive('c', manual());
    await receive('d', manual());
    const code = 'ERR_QUEUE_FULL';
    await expect(receive('e', manual())).rejects.toMatchObject({ code, retryable: true });
    const left = await all(us.receiver().conflicts.list());
    expect(left.map(({ conflict }) => conflict.key)).toEqual(['c', 'd']);
  });
});

describe('resolved conflicts are removed to make room', () => {
  /** `us` has a resolved conflict for `a`, and receives one for `b`. */
  async function full(maxConflicts: number, before: (command: KvCommand) => Promise<void>) {
    const [eu, us] = [await Site.create('eu'), await Site.create('us')];
    for (const key of ['a', 'b']) {
      await eu.versions.createVersion(key, 'here');
      await us.versions.createVersion(key, 'there');
    }
    await us.receiver().receive(eu.latest('a'));
    const { proposer } = us.options;
    const propose: KvProposer['propose'] = async (command) => {
      await before(command);
      return proposer.propose(command);
    };
    const receiver = us.receiver({ maxConflicts, proposer: { ...proposer, propose } });
    return { eu, us, receiver };
  }
  const code = 'ERR_QUEUE_FULL';

  it('but not when a member is merely busy', async () => {
    let isBusy = true;
    const { eu, us, receiver } = await full(2, async () => {
      if (isBusy) {
        isBusy = false;
        throw new CoxswainError(code, 'busy', { retryable: true });
      }
    });
    await expect(receiver.receive(eu.latest('b'))).rejects.toMatchObject({ message: 'busy' });
    expect(await all(us.receiver().conflicts.list())).toHaveLength(1);
  });

  it('unless they were opened again meanwhile', async () => {
    const { eu, us, receiver } = await full(1, async (command) => {
      if (command.type !== 'write' || !command.reason?.includes('to make room')) return;
      await eu.versions.createVersion('a', 'again');
      await us.receiver({ resolver: manual() }).receive(eu.latest('a'));
    });
    await us.versions.createVersion('a', 'there');
    await expect(receiver.receive(eu.latest('b'))).rejects.toMatchObject({ code });
    const [left] = await all(us.receiver().conflicts.list());
    expect(left).toMatchObject({ isOpen: true, conflict: { source: { content: 'again' } } });
  });
});

it('two running copies of a site end with the same content for a write that had two', async () => {
  const [one, other] = [await Site.create('eu'), await Site.create('eu')];
  await one.versions.createVersion('k', { a: 1 });
  await other.versions.createVersion('k', { b: 2 });
  const [here, there] = [one.latest(), other.latest()];
  await one.receiver().receive(there);
  await other.receiver().receive(here);
  expect(one.latest().checksum).toBe(other.latest().checksum);
  const [stored] = await all(one.receiver().conflicts.list());
  expect(stored?.conflict).toMatchObject({ type: 'contentConflict', base: undefined });
});

async function all<T>(items: AsyncIterable<T>): Promise<readonly T[]> {
  const found: T[] = [];
  for await (const item of items) found.push(item);
  return found;
}

// Sites that write, delete and bring back one key, and exchange what they have in any order.

import type { CoxswainError } from 'coxswain';
import { type Conflict, type ConflictResolver, type Decision, resolvers } from 'coxswain/conflicts';
import { canonicalJson, type Version } from 'coxswain/versions';
import * as fc from 'fast-check';
import { unpack } from 'msgpackr';
import { describe, expect, it } from 'vitest';
import { dotText } from '../../../src/versions/internal.ts';
import { Site } from '../../support/sync/site.ts';
import { checkAsync } from '../../support/versions/runs.ts';

const { chain, keepBoth, lastWriterWins, manual, siteWins } = resolvers;
const ALL = { name: 'n', isPrefix: true };

type Step = { readonly site: number } & (
  | { readonly type: 'write'; readonly field: string; readonly value: number }
  | { readonly type: 'delete' | 'send' }
  | { readonly type: 'rollback'; readonly version: number }
  | { readonly type: 'arrive' | 'resolve'; readonly which: number }
);

const site = fc.nat(2);
const step: fc.Arbitrary<Step> = fc.oneof(
  fc.record({
    type: fc.constant('write' as const),
    site,
    field: fc.constantFrom('a', 'b'),
    value: fc.nat(3),
  }),
  fc.record({ type: fc.constantFrom('delete' as const, 'send' as const), site }),
  fc.record({
    type: fc.constant('rollback' as const),
    site,
    version: fc.integer({ min: 1, max: 4 }),
  }),
  // Versions in flight arrive in any order, and more than once.
  fc.record({
    type: fc.constantFrom('arrive' as const, 'resolve' as const),
    site,
    which: fc.nat(9),
  }),
);

/** All versions of a site since it began, those of conflicts, too. */
function* changesOf({ machine }: Site): Generator<Version, void, undefined> {
  for (let after = 0; ;) {
    const change = machine.changeAfter(after, ALL);
    if (change === undefined) return;
    yield* change.versions;
    after = change.revision;
  }
}

/** The latest versions of all keys, also of deleted ones. */
function latestOf(site: Site): readonly Version[] {
  const changes = [...changesOf(site)].filter(({ namespace }) => namespace === 'n');
  return [...new Map(changes.map((version) => [version.key, version])).values()];
}

const DECISIONS: readonly Decision<unknown>[] = [
  { type: 'source', by: 'ann' },
  { type: 'target', by: 'ann' },
  { type: 'merged', by: 'ann', value: { merged: 1 } },
  { type: 'both', by: 'ann' },
];

class Exchange {
  readonly sites: readonly Site[];
  readonly resolver: ConflictResolver<unknown> | undefined;
  /** Writes that were acknowledged, and those that were there when others were made. */
  readonly written: Version[] = [];
  readonly seen = new Set<string>();
  sent: readonly Version[] = [];

  constructor(sites: readonly Site[], resolver: ConflictResolver<unknown> | undefined) {
    this.sites = sites;
    this.resolver = resolver;
  }

  async take(step: Step): Promise<void> {
    const site = this.sites[step.site] as Site;
    site.timeMs++;
    if (step.type === 'send') this.sent = [...this.sent, ...latestOf(site)];
    else if (step.type === 'arrive') {
      const version = this.sent[step.which % this.sent.length];
      if (version !== undefined) await this.receive(site, version);
    } else if (step.type === 'resolve') await this.resolve(site, step.which);
    else await this.#write(site, step);
  }

  /** A person resolves all open conflicts, one way or the other. */
  async resolve(site: Site, which: number): Promise<void> {
    const { conflicts } = site.receiver();
    const decision = DECISIONS[which % DECISIONS.length] ?? { type: 'source', by: 'ann' };
    for await (const { id } of conflicts.list({ isOpen: true })) {
      // The first attempt may find that the key was written since.
      for (let attempt = 0; attempt < 2; attempt++) {
        const stored = await conflicts.get(id);
        if (stored?.isOpen !== true) break;
        const isDone = await conflicts.resolve(stored, decision).then(
          () => true,
          (error: CoxswainError) => {
            if (error.code !== 'ERR_CONDITION') throw error;
            return false;
          },
        );
        if (isDone) break;
        if (attempt === 1) throw new Error('it cannot be resolved');
      }
    }
  }

  async receive(site: Site, version: Version): Promise<void> {
    const { resolver } = this;
    await site.receiver(resolver && { resolver }).receive(version);
  }

  /** Each site receives from all others, in a different order. */
  async exchangeAll(): Promise<void> {
    const sent = this.sites.flatMap(latestOf);
    for (const [at, site] of this.sites.entries()) {
      const heard = [...sent.slice(at), ...sent.slice(0, at)].reverse();
      for (const version of heard) await this.receive(site, version);
    }
  }

  async #write(site: Site, step: Step): Promise<void> {
    const { versions } = site;
    const before = latestOf(site).find(({ key }) => key === 'k');
    const current = await versions.getCurrent('k');
    const { revision } = site.machine;
    if (step.type === 'write') {
      const content = { ...(current?.content ?? {}), [step.field]: step.value };
      await versions.createVersion('k', content);
    } else if (step.type === 'delete' && current !== undefined) await versions.deleteCurrent('k');
    else if (step.type === 'rollback') {
      const old = await versions.getVersion('k', step.version);
      if (old?.deleted === false) await versions.rollbackVersion('k', step.version);
    }
    if (site.machine.revision === revision) return;
    this.written.push(site.latest());
    if (before !== undefined) this.seen.add(dotText(before.stamp.dot));
  }
}

const textOf = ({ content }: Version) => content && Buffer.from(content).toString();

/** The values that are current, were seen by the next writer, or are part of a conflict. */
function accountedFor({ seen, sites }: Exchange): (version: Version) => boolean {
  const changes = sites.flatMap((site) => [...changesOf(site)]);
  const kept = new Set([...seen, ...sites.map((site) => dotText(site.latest().stamp.dot))]);
  for (const { content, namespace } of changes) {
    if (namespace === 'n' || content === undefined) continue;
    const { conflict } = unpack(content) as { conflict: Conflict<unknown> };
    for (const side of [conflict.source, conflict.target]) kept.add(dotText(side.stamp.dot));
  }
  const contents = new Set(changes.filter(({ stamp }) => kept.has(dotText(stamp.dot))).map(textOf));
  return (version) => contents.has(textOf(version));
}

describe.each<[string, ConflictResolver<unknown> | undefined]>([
  ['the default', undefined],
  ['keepBoth', keepBoth()],
  ['siteWins and lastWriterWins', chain(siteWins(['us', 'asia']), lastWriterWins())],
])('sites that exchange their versions, with %s', (_name, resolver) => {
  it('end with the same versions in whatever order, and lose no write', async () => {
    await checkAsync(fc.array(step, { maxLength: 30 }), async (steps) => {
      const sites = await Promise.all([
        Site.create('eu'),
        Site.create('us', { checksumAlgorithm: 'sha256' }),
        Site.create('asia'),
      ]);
      const exchange = new Exchange(sites, resolver);
      for (const step of steps) await exchange.take(step);
      for (let round = 0; round < 6; round++) await exchange.exchangeAll();
      const ends = exchange.sites.map(endOf);
      for (const end of ends) expect(end).toEqual(ends[0]);
      if (exchange.written.length === 0) return;
      const isAccountedFor = accountedFor(exchange);
      expect(exchange.written.filter((version) => !isAccountedFor(version))).toEqual([]);
    });
  });
});

it('a conflict that is open at every site is resolved at every site by one decision', async () => {
  await checkAsync(fc.array(step, { maxLength: 30 }), async (steps) => {
    const names = ['eu', 'us', 'asia'];
    const sites = await Promise.all(names.map((name) => Site.create(name)));
    const exchange = new Exchange(sites, manual());
    for (const step of steps) await exchange.take(step);
    for (let round = 0; round < 8; round++) {
      await exchange.exchangeAll();
      await exchange.resolve(sites[0] as Site, 0);
    }
    await exchange.exchangeAll();
    const ends = sites.map(endOf);
    for (const end of ends) expect(end).toEqual(ends[0]);
    for (const site of sites) {
      for await (const { id, conflict } of site.receiver().conflicts.list({ isOpen: true }))
        expect([site.options.by, id, conflict]).toBe('');
    }
  });
});

function endOf(site: Site): readonly string[] {
  const ends = latestOf(site).map(({ checksum, deleted, key, stamp }) => {
    return canonicalJson({ key, checksum, deleted, dot: { ...stamp.dot }, ctx: stamp.ctx });
  });
  return ends.sort();
}

// Sites that each change their own field, and receive each other's versions in any order.
import { type ConflictResolver, resolvers } from 'coxswain/conflicts';
import type { Version } from 'coxswain/versions';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { howMany } from '../../support/how-many.ts';
import { Site } from '../../support/sync/site.ts';

const NAMES = ['asia', 'eu', 'moon', 'us'];
type Resolvers = readonly (ConflictResolver<unknown> | undefined)[];

/** Each number is a step: a site writes, or receives a current or earlier version of another. */
const steps = fc.array(fc.nat(2 ** 30), { minLength: 5, maxLength: 40 });

class Fields {
  readonly sites: readonly Site[];
  readonly resolvers: Resolvers;
  /** The value that each site has written last. */
  readonly last: Record<string, number> = {};
  readonly sent: Version[] = [];

  static async create(count: number, resolvers: Resolvers = []): Promise<Fields> {
    const names = NAMES.slice(0, count);
    const fields = new Fields(await Promise.all(names.map((name) => Site.create(name))), resolvers);
    for (const name of names) fields.last[name] = 0;
    await fields.sites[0]?.versions.createVersion('k', fields.last);
    for (const at of names.keys()) if (at > 0) await fields.hear(at, fields.latest(0));
    return fields;
  }

  private constructor(sites: readonly Site[], resolvers: Resolvers) {
    this.sites = sites;
    this.resolvers = resolvers;
  }

  latest(at: number): Version {
    return this.#site(at).latest();
  }

  async content(at: number): Promise<unknown> {
    return (await this.#site(at).versions.getCurrent('k'))?.content;
  }

  async write(at: number): Promise<void> {
    const site = this.#site(at);
    const name = NAMES[at] ?? '';
    site.timeMs++;
    const next = (this.last[name] ?? 0) + 1;
    this.last[name] = next;
    await site.versions.createVersion('k', { ...Object(await this.content(at)), [name]: next });
  }

  async hear(at: number, version: Version): Promise<void> {
    const site = this.#site(at);
    site.timeMs++;
    const resolver = this.resolvers[at];
    await site.receiver(resolver && { resolver }).receive(version);
  }

  async take(step: number): Promise<void> {
    const count = this.sites.length;
    const [at, kind, which] = [step % count, (step >> 4) % 4, step >> 8];
    if (kind === 0) await this.write(at);
    else if (kind === 1) this.sent.push(this.latest(at));
    else if (kind === 2) await this.hear(at, this.latest((at + 1 + (which % (count - 1))) % count));
    else await this.hear(at, this.sent[which % this.sent.length] ?? this.latest(0));
  }

  /** All sites receive from all others until none writes any more. */
  async settle(): Promise<void> {
    for (let round = 0; round < 10; round++) {
      const before = this.sites.map(({ machine }) => machine.revision);
      const sent = this.sites.map((site) => site.latest());
      for (const at of this.sites.keys()) {
        const others = [...sent.slice(at + 1), ...sent.slice(0, at)];
        for (const version of others) await this.hear(at, version);
      }
      if (this.sites.every(({ machine }, at) => machine.revision === before[at])) return;
    }
    throw new Error('they go on for ever');
  }

  #site(at: number): Site {
    const site = this.sites[at];
    if (site === undefined) throw new Error(`there is no site ${at}`);
    return site;
  }
}

it('two sites keep every field although both write again before they receive a merge', async () => {
  await fc.assert(
    fc.property(steps, async (steps) => {
      const fields = await Fields.create(2);
      for (const step of steps) await fields.take(step);
      await fields.settle();
      for (const at of [0, 1]) expect(await fields.content(at)).toEqual(fields.last);
    }),
    { numRuns: howMany(80, 400) },
  );
});

it('three and four sites keep every field that each has changed before the exchange', async () => {
  for (const count of [3, 4]) {
    const order = fc.array(fc.nat(2 ** 30), { minLength: 20, maxLength: 20 });
    await fc.assert(
      fc.property(order, async (order) => {
        const fields = await Fields.create(count);
        for (const at of fields.sites.keys()) await fields.write(at);
        // No site writes further, so every common ancestor has been some site's latest version.
        for (const step of order) {
          const at = step % count;
          await fields.hear(at, fields.latest((at + 1 + ((step >> 8) % (count - 1))) % count));
        }
        await fields.settle();
        for (const at of fields.sites.keys()) {
          expect(await fields.content(at)).toEqual(fields.last);
        }
      }),
      { numRuns: howMany(25, 120) },
    );
  }
});

it('a change back to an older value is kept though the version between never arrived', async () => {
  const sites = await Promise.all(['eu', 'us', 'asia'].map((name) => Site.create(name)));
  const [eu, us, asia] = sites as [Site, Site, Site];
  await eu.versions.createVersion('k', { isOn: false });
  for (const site of [us, asia]) await site.receiver().receive(eu.latest());
  await us.versions.createVersion('k', { isOn: true });
  await eu.receiver().receive(us.latest());
  // Asia only learns of the switch from the next version.
  await us.versions.createVersion('k', { isOn: true, by: 'us' });
  await asia.receiver().receive(us.latest());
  eu.timeMs += 10;
  await eu.versions.createVersion('k', { isOn: false });
  await asia.receiver().receive(eu.latest());
  expect((await asia.versions.getCurrent('k'))?.content).toMatchObject({ isOn: false });
});

const { acceptSource, acceptTarget, chain, custom, keepBoth } = resolvers;
const { lastWriterWins, mergeNonNull, siteWins } = resolvers;
const adding = custom<unknown>(
  'adding',
  ({ source, target }) => {
    const [a, b] = [source, target].map(({ content }) => Number(Object(content).sum ?? 0));
    return { type: 'merged', value: { sum: (a ?? 0) + (b ?? 0) + 1 } };
  },
  { deterministic: true },
);

it.each<[string, Resolvers]>([
  ['each keeps its own', NAMES.map(() => acceptTarget())],
  ['each takes the other one', NAMES.map(() => acceptSource())],
  ['one keeps its own', [acceptTarget(), ...NAMES.map(() => lastWriterWins())]],
  ['each prefers itself', NAMES.map((name) => chain(siteWins([name]), acceptTarget()))],
  ['each merges to something new', NAMES.map(() => adding)],
  [
    'each merges in its own way',
    [mergeNonNull({ prefer: 'source' }), undefined, adding, keepBoth()],
  ],
])('sites whose resolvers disagree still end with one version: %s', async (_, resolvers) => {
  await fc.assert(
    fc.property(fc.integer({ min: 2, max: 4 }), steps, async (count, steps) => {
      const fields = await Fields.create(count, resolvers);
      for (const step of steps) await fields.take(step);
      await fields.settle();
      const stamps = fields.sites.map((site) => site.latest().stamp);
      for (const stamp of stamps) expect(stamp).toEqual(stamps[0]);
    }),
    { numRuns: howMany(20, 80) },
  );
});

// Sites whose engines send only when a test says so, so that it decides which versions cross.
import type { Logger } from 'coxswain';
import { type ConflictResolver, resolvers } from 'coxswain/conflicts';
import type { StoredConflict } from 'coxswain/sync';
import { createPrng, nextFloat } from '../../../src/lib/prng.ts';
import { type EngineSite, type SiteOptions, SyncWorld } from './sync-world.ts';

export interface Line {
  readonly level: string;
  readonly message: string;
  readonly fields: Record<string, unknown>;
}

/** The default of earlier releases, which needs a common ancestor and sends no field marks. */
export const OLD_MERGE: ConflictResolver<unknown> = resolvers.chain(
  resolvers.threeWayJson({ onOverlap: resolvers.lastWriterWins() }),
  resolvers.lastWriterWins(),
);

export function loggerInto(lines: Line[]): Logger {
  const log = (level: string) => (fields: object, message: string) => {
    lines.push({ level, message, fields: { ...fields } });
  };
  return { debug: () => undefined, info: log('info'), warn: log('warn'), error: log('error') };
}

export class MergingSites<Name extends string> {
  readonly world = new SyncWorld();
  readonly at = {} as Record<Name, EngineSite>;
  readonly lines = {} as Record<Name, Line[]>;

  /** A mesh in which each site has completed its first copy from every other one. */
  static async open<Name extends string>(
    options: Record<Name, SiteOptions>,
  ): Promise<MergingSites<Name>> {
    const sites = new MergingSites<Name>();
    // Each new epoch needs a name of its own.
    const prng = createPrng(1);
    const names = Object.keys(options) as Name[];
    for (const name of names) {
      const others = names.filter((other) => other !== name);
      const peers = others.map((site) => ({ site, addresses: [site], strategies: [] }));
      sites.lines[name] = [];
      const engine = { logger: loggerInto(sites.lines[name]), random: () => nextFloat(prng) };
      sites.at[name] = await sites.world.site(name, { peers, engine, ...options[name] });
    }
    await sites.exchange(1);
    return sites;
  }

  async set(name: Name, value: unknown, key = 'k'): Promise<void> {
    await this.world.clock.advance(1);
    await this.at[name].keys().set(key, value);
  }

  /** Writes the object again with these fields. Undefined removes one. */
  change(name: Name, fields: Record<string, unknown>): Promise<void> {
    const all = Object.entries({ ...Object(this.at[name].get('k')), ...fields });
    return this.set(name, Object.fromEntries(all.filter(([, value]) => value !== undefined)));
  }

  async send(from: Name, ...targets: readonly Name[]): Promise<void> {
    for (const to of targets) {
      const { tasks } = this.at[to].engine;
      await this.world.value(tasks.done(tasks.start(from, { direction: 'pull' }).id));
    }
    await this.world.clock.settle();
  }

  async exchange(rounds = 2): Promise<void> {
    const names = Object.keys(this.at) as Name[];
    for (let round = 0; round < rounds; round++) {
      for (const from of names) await this.send(from, ...names.filter((to) => to !== from));
    }
  }

  /** The value of the key after an exchange. Throws if the sites differ. */
  async settled(): Promise<unknown> {
    await this.exchange();
    const sites = Object.values<EngineSite>(this.at);
    if (new Set(sites.map((site) => site.text())).size > 1) throw new Error('the sites differ');
    return sites[0]?.get('k');
  }

  /** The records of the conflicts that these sites have decided themselves. */
  async records(...names: readonly Name[]): Promise<StoredConflict<unknown>[]> {
    const records: StoredConflict<unknown>[] = [];
    for (const name of names.length > 0 ? names : (Object.keys(this.at) as Name[])) {
      for await (const record of this.at[name].receivers[0]?.conflicts.list() ?? []) {
        if (record.decidedIn === undefined) records.push(record);
      }
    }
    return records;
  }

  async guesses(...names: readonly Name[]): Promise<string[]> {
    return (await this.records(...names)).flatMap(({ guesses }) => guesses);
  }

  logged(name: Name, pattern: RegExp): Line[] {
    return this.lines[name].filter(({ message }) => pattern.test(message));
  }
}

// The machines in the folders that make-stores.ts writes, and how all their contents are read.
import { createHash } from 'node:crypto';
import { inspect } from 'node:util';
import type * as Coxswain from 'coxswain';
import type { Cluster } from 'coxswain/cluster';
import { Notes } from './hand-written.ts';

export const MONTH_MS = 30 * 24 * 3_600_000;

/** `library` is the main entry point of the build that runs the machines. */
export function machinesOf(library: Pick<typeof Coxswain, 'defineMachine' | 'LargeMap'>) {
  const depot = library.defineMachine({
    state: () => ({
      items: new library.LargeMap<{ count: bigint; tags: Set<number> }>(),
      odd: [-0, Number.NaN, new Date(5), Uint16Array.of(7)],
      draws: [] as number[],
      timers: [] as number[],
    }),
    commands: {
      stock({ draws, items }, round: number, context) {
        for (let at = 0; at < 40; at++) {
          items.set(`größe ${round}/${at}`, { count: 2n ** 64n + BigInt(at), tags: new Set([at]) });
        }
        items.delete(`größe ${round - 1}/0`);
        draws.push(context.random());
      },
      plan({ timers }, delayMs: number, context) {
        timers.push(context.after(delayMs, 'draw', undefined));
      },
      cancelAll: ({ timers }, _: undefined, context) =>
        timers.filter((id) => context.cancel(id)).length,
    },
    timers: { draw: ({ draws }, _: undefined, context) => void draws.push(context.random()) },
    queries: {
      all: ({ items, ...rest }) => ({ ...rest, items: [...items].sort(byKey) }),
      draws: ({ draws }) => draws.length,
    },
  });
  return { depot, notes: () => new Notes() };
}

export type StoredCluster = Cluster<ReturnType<typeof machinesOf>>;

const byKey = ([a]: [string, unknown], [b]: [string, unknown]) => (a < b ? -1 : 1);

export const textOf = (value: unknown) =>
  inspect(value, {
    depth: null,
    maxArrayLength: null,
    maxStringLength: null,
    compact: true,
  }).replace(/\s+/g, ' ');

const hashOf = (value: unknown) => createHash('sha256').update(textOf(value)).digest('hex');

/** Plain data that differs if anything in the cluster does. */
export async function contentsOf(cluster: StoredCluster) {
  const { machines } = cluster;
  const shop = cluster.keys('shop');
  const versions: string[] = [];
  for await (const { key } of shop.list()) {
    for (const { content, reason, revision, version } of await shop.history(key)) {
      versions.push(`${key} ${version} ${revision} ${reason} ${hashOf(content).slice(0, 8)}`);
    }
  }
  const { items, ...rest } = await machines.depot.all();
  const depot = { items: items.length, hash: hashOf(items), rest: textOf(rest) };
  return { versions, depot, notes: await machines.notes.read(undefined) };
}

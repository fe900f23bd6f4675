// The machines in the data that make-library.ts writes, and how their contents are read. `loans` is
// transactional, and `logged` has the same functions, but logs its commands.
import type * as Coxswain from 'coxswain';
import type { Cluster } from 'coxswain/cluster';
import { MONTH_MS } from './stores.ts';
import { machineData } from './theatre.ts';

export const NAMES = ['loans', 'logged'] as const;
export const ARRAYS = { arrays: { '/tags': 'set' } } as const;

/** `build` is the main entry point of the build that runs the machines. */
export function releasesOf({
  defineMachine,
  LargeMap,
}: Pick<typeof Coxswain, 'defineMachine' | 'LargeMap'>) {
  const indexes = { shelf: { fields: [['place', 'shelf']], unique: true }, blurb: 'blurb' };
  const parts = {
    state: () => ({ books: new LargeMap([], { indexes }), fees: new Map(), notes: [] }),
    commands: {
      lend({ books, fees }, shelf, { after, enqueue }) {
        // The cursor after such a long value is abridged.
        books.set(`größe ${shelf}`, { place: { shelf }, blurb: `${'z'.repeat(2100)}${shelf}` });
        fees.set(shelf, 2n ** 64n);
        enqueue('charge', shelf, { key: `shelf ${shelf}` });
        after(MONTH_MS, 'remind', shelf);
      },
    },
    timers: { remind: (_, shelf, { enqueue }) => void enqueue('mail', shelf) },
    outbox: {
      charge: {
        done({ notes }, { input, result }, { enqueue }) {
          // Without a stack, the log has no paths from the host that writes it.
          if (input % 10 === 2) throw Object.assign(new Error('a bad done'), { stack: 'at done' });
          notes.push({ text: `${result} ${input}` });
          enqueue('mail', input);
        },
      },
      mail: {},
    },
    queries: {
      all: ({ books, fees, notes }) => ({ books: [...books], fees: [...fees], notes }),
      page({ books }, options) {
        const range = books.range({ ...options, limit: 2 });
        return { keys: [...range].map(([key]) => key), cursor: range.cursor };
      },
    },
  };
  const migrate = ({ notes }) => void notes.push({ text: 'migrated' });
  const first = {
    loans: defineMachine({ ...parts, transactional: true }),
    logged: defineMachine(parts),
  };
  const second = {
    loans: defineMachine({ ...parts, previous: first.loans, migrate, transactional: true }),
    logged: defineMachine({ ...parts, previous: first.logged, migrate }),
  };
  return { first, second };
}

export type Library = Cluster<ReturnType<typeof releasesOf>['second']>;

/** Returns plain data that differs if a state, an index, a timer, a message or a patch does. */
export async function contentsOf(cluster: Library, http: string) {
  await cluster.ready();
  const contents = { purge: (await cluster.keys('.cluster').get('purge'))?.content };
  for (const name of NAMES) {
    const { all, page } = cluster.machines[name];
    const own = { state: await all() };
    for (const index of ['shelf', 'blurb']) {
      const { cursor } = await page({ index });
      own[index] = { cursor, next: (await page({ index, cursor })).keys };
    }
    for (const list of ['patches', 'messages', 'timers']) {
      const { entries } = await machineData(http, list, undefined, name);
      // The time of day at which something is due depends on when the cluster runs.
      own[list] = entries.map(({ dueMs: _, ...entry }) => entry);
    }
    contents[name] = own;
  }
  return JSON.parse(
    JSON.stringify(contents, (_, value) => (typeof value === 'bigint' ? `${value}n` : value)),
  );
}

/** Returns the IDs of the pending messages. The ID of a timer's message depends on its cause. */
export async function messageIdsOf(http: string): Promise<readonly unknown[]> {
  const lists = await Promise.all(
    NAMES.map((name) => machineData(http, 'messages', undefined, name)),
  );
  return lists.flatMap(({ entries }) => entries.map(({ id }) => id)).sort();
}

/** Returns a clock that can jump past the timers of the machines. */
export function jumpingClock(clock: Coxswain.Clock) {
  let aheadMs = 0;
  return {
    clock: { ...clock, now: () => clock.now() + aheadMs, wallMs: () => clock.wallMs() + aheadMs },
    jump() {
      aheadMs += 2 * MONTH_MS;
    },
  };
}

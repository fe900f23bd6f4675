// What keeps one database equal to the other one.
import { fromPg, type SyncTablesOptions, syncTables } from 'coxswain/databases';
import type { DatabasePair } from './server-pair.ts';

export interface Follower {
  readonly name: string;
  /** Statements for the source that this one needs. */
  readonly needs: string;
  /** Starts, or continues after a pause. Returns what pauses it. */
  follow(pair: DatabasePair): Promise<() => Promise<void>>;
  /** Removes what would keep the databases from being dropped. */
  end(pair: DatabasePair): Promise<void>;
}

const SUBSCRIBED = "select from pg_subscription where subname = 'follower'";
const COPYING = "select from pg_subscription_rel where srsubstate <> 'r'";
const WORKING = "select from pg_stat_subscription where subname = 'follower' and pid is not null";

export const subscription: Follower = {
  name: 'create subscription',
  needs: 'create publication item for table item',
  follow: async ({ from, to }) => {
    const { database, port } = from.options;
    const source = `host=127.0.0.1 port=${port} user=postgres dbname=${database}`;
    const isKnown = (await to.query(SUBSCRIBED)).rowCount === 1;
    // Slots have names that are unique on their server.
    const create = `create subscription follower connection '${source}' publication item
      with (slot_name = 'slot_${database}')`;
    await to.query(isKnown ? 'alter subscription follower enable' : create);
    return async () => {
      while ((await to.query(COPYING)).rowCount !== 0);
      await to.query('alter subscription follower disable');
      while ((await to.query(WORKING)).rowCount !== 0);
    };
  },
  end: async ({ to }) => {
    await to.query('drop subscription follower');
  },
};

function ownFollower(
  name: string,
  needs: string,
  options: Pick<SyncTablesOptions, 'capture' | 'notify' | 'sweepMs'>,
): Follower {
  return {
    name,
    needs,
    end: () => Promise.resolve(),
    follow: async ({ from, to }) => {
      const databases = { from: fromPg(from), to: fromPg(to) };
      const sync = await syncTables({ ...databases, ...options, tables: ['item'] });
      return async () => {
        // All rows may be visible before the copy knows that it is complete.
        await sync.caughtUp();
        await sync.close();
      };
    },
  };
}

export const triggers: Follower = ownFollower('syncTables, triggers', 'select', {});

export const notified: Follower = ownFollower('syncTables, notify', 'select', { notify: true });

export const timestamps: Follower = ownFollower(
  'syncTables, timestamps',
  'create index on item (updated_at, id)',
  { capture: 'timestamps', sweepMs: 3_600_000 },
);

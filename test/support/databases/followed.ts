// Follows a source into a sink in memory, for tests that concern the source alone.
import {
  type ChangeSink,
  type Row,
  type SyncTablesOptions,
  syncTables,
  type TableSync,
} from 'coxswain/databases';
import { systemClock } from '../../../src/host/index.ts';
import { drained } from './drained.ts';

export interface MemoryTarget {
  readonly sink: ChangeSink;
  /** The rows of a table, each as its values with commas between them, sorted. */
  rows(table: string): readonly string[];
  /** The tables whose copy has begun since the last call. */
  copied(): readonly string[];
}

export function createMemoryTarget(): MemoryTarget {
  const tables = new Map<string, Map<string, Row>>();
  const tableOf = (name: string) => tables.get(name) ?? new Map<string, Row>();
  const copied = new Set<string>();
  let cursor: string | undefined;
  let progress: string | undefined;
  const sink: ChangeSink = {
    prepare: async (source) => source.tables.map(({ name }) => name),
    open: async () => ({ fencingToken: 1, rejected: 0, cursor, progress }),
    apply: async (batch) => {
      for (const change of batch.changes) {
        const table = tableOf(change.table);
        tables.set(change.table, table);
        if (change.type === 'truncate') table.clear();
        else if (change.type === 'put') table.set(JSON.stringify(change.key), change.row);
        else table.delete(JSON.stringify(change.key));
      }
      cursor = batch.to;
      progress = batch.progress;
      return 0;
    },
    readKeys: async ({ after, table }) => {
      copied.add(table);
      return after === undefined ? [...tableOf(table).keys()].map((key) => JSON.parse(key)) : [];
    },
    readRejected: async () => [],
    forget: async () => cursor,
  };
  return {
    sink,
    rows: (table) => [...tableOf(table).values()].map((row) => Object.values(row).join()).sort(),
    copied: () => {
      const names = [...copied].sort();
      copied.clear();
      return names;
    },
  };
}

export interface Followed extends MemoryTarget {
  readonly sync: TableSync;
  readonly warnings: readonly string[];
  /** Lets time pass for the replication, and waits until it has caught up. */
  later(ms?: number): Promise<void>;
}

export type FollowOptions = Omit<SyncTablesOptions, 'to'> & { readonly target?: MemoryTarget };

/** Resolves after the first copy. The caller closes `sync`. */
export async function follow({ target, ...options }: FollowOptions): Promise<Followed> {
  const memory = target ?? createMemoryTarget();
  let skippedMs = 0;
  const clock = { ...systemClock, now: () => systemClock.now() + skippedMs };
  const warnings: string[] = [];
  const warn = (_: object, message: string) => void warnings.push(message);
  const logger = { debug() {}, info() {}, warn, error: warn };
  const sync = await syncTables({ pollMs: 3_600_000, clock, logger, to: memory.sink, ...options });
  await drained(sync);
  const later = (ms = 11_000) => {
    skippedMs += ms;
    return sync.caughtUp();
  };
  return { ...memory, sync, warnings, later };
}

// What a user can read at a site when a run has ended. The judges see nothing else, so a write that
// was only ever in a record that is gone by then counts as lost.
import { byteValues, KvClient, type KvMachine, type KvProposer } from '../../../src/kv/index.ts';
import { ConflictStore, type StoredConflict } from '../../../src/sync/index.ts';
import type { Version } from '../../../src/versions/index.ts';
import { NAMESPACE } from './plan.ts';

export interface FinalState {
  readonly name: string;
  /** The existing keys. */
  readonly keys: ReadonlyMap<string, Version>;
  readonly records: readonly StoredConflict<Uint8Array>[];
  /** The number of records with a loser that the site says it has evicted. */
  readonly evicted: number;
}

export async function readFinalState(name: string, machine: KvMachine): Promise<FinalState> {
  const proposer: KvProposer = {
    propose: () => Promise.reject(new Error('a judge writes nothing')),
    read: async (query) => machine.query(query),
  };
  const options = { proposer, namespace: NAMESPACE, codec: byteValues() };
  const keys = new Map<string, Version>();
  for await (const version of new KvClient(options).list()) keys.set(version.key, version);
  const conflicts = new ConflictStore(options);
  const records: StoredConflict<Uint8Array>[] = [];
  for await (const record of conflicts.list()) records.push(record);
  return { name, keys, records, evicted: await conflicts.evicted() };
}

/** Both sides of each conflict. */
export function sidesIn({ records }: FinalState): readonly Version[] {
  return records.flatMap(({ conflict }) => [conflict.source, conflict.target]);
}

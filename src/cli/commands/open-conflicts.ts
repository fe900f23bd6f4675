// Loaded on demand, so that the start of a member does not load the resolvers.
import { byteValues, type KvProposer } from '../../kv/index.ts';
import { ConflictStore } from '../../sync/index.ts';

export function openConflicts(proposer: KvProposer, namespace: string): ConflictStore<Uint8Array> {
  return new ConflictStore({ proposer, namespace, codec: byteValues() });
}

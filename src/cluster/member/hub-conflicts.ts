// Lists a hub's conflicts for the inspector. A hub creates receivers on demand, so only its keys
// tell which namespaces have conflicts.
import type { InspectedConflicts } from '../../inspector/index.ts';
import type { KvMachine, KvProposer } from '../../kv/index.ts';
import { ownerOfRecords } from '../../lib/grants.ts';
import { ConflictStore } from '../../sync/index.ts';

export function hubConflicts(machine: KvMachine, proposer: KvProposer): InspectedConflicts {
  return {
    async *list(which, wait) {
      const names = [...machine.overview.namespaces.keys()];
      let failure: unknown;
      for (const namespace of names.flatMap((name) => ownerOfRecords(name) ?? [])) {
        try {
          for await (const stored of new ConflictStore({ proposer, namespace }).list(which, wait)) {
            // The same key may exist in the namespace of each device.
            const key = `${namespace}/${stored.conflict.key}`;
            yield { ...stored, conflict: { ...stored.conflict, key } };
          }
        } catch (error) {
          // A record that cannot be decoded must not hide the other namespaces. An outage would
          // cost a timeout for each of them.
          if ((error as { retryable?: boolean }).retryable === true) throw error;
          failure ??= error;
        }
      }
      if (failure !== undefined) throw failure;
    },
  };
}

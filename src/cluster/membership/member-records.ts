// Stores the records of members in one key, which is written by compare-and-set. The key is named
// after the id of the cluster: a cluster that was recovered from a backup begins without records.
import { KvClient, type KvProposer } from '../../kv/index.ts';
import { CLUSTER_NAMESPACE } from '../cluster-namespace.ts';
import type { MemberRecord } from '../rules/index.ts';

export interface StoredRecords {
  readonly records: readonly MemberRecord[];
  /** The revision of the key; 0 if it does not exist. */
  readonly revision: number;
}

export const RECORDS_PREFIX = 'members/';

export class MemberRecords {
  readonly #keys: KvClient<{ readonly members: readonly MemberRecord[] }>;
  readonly #key: string;

  constructor(proposer: KvProposer, clusterId: string) {
    this.#keys = new KvClient({ proposer, namespace: CLUSTER_NAMESPACE });
    this.#key = RECORDS_PREFIX + clusterId;
  }

  async read(signal: AbortSignal): Promise<StoredRecords> {
    const found = await this.#keys.get(this.#key, { signal });
    return { records: found?.content?.members ?? [], revision: found?.revision ?? 0 };
  }

  /** Rejects with ERR_CONDITION if the key is no longer at `ifRevision`. */
  async write(
    records: readonly MemberRecord[],
    ifRevision: number,
    signal: AbortSignal,
  ): Promise<StoredRecords> {
    const written = await this.#keys.set(this.#key, { members: records }, { ifRevision, signal });
    return { records, revision: written.revision };
  }
}

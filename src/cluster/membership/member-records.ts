// Stores the records of members in one key, which is written by compare-and-set. The key is named
// after the id of the cluster: a cluster that was recovered from a backup begins without records.
import type { WaitOptions } from '../../contracts/index.ts';
import { KvClient, type KvMachine, type KvProposer } from '../../kv/index.ts';
import { CLUSTER_NAMESPACE } from '../../lib/cluster-namespace.ts';
import type { MemberRecord } from '../rules/index.ts';

export interface StoredRecords {
  readonly records: readonly MemberRecord[];
  /** The revision of the key; 0 if it does not exist. */
  readonly revision: number;
}

export const RECORDS_PREFIX = 'members/';

/** The records in the state of this member, which may be behind the leader's. */
export function appliedRecords(keys: KvMachine, clusterId: string): readonly MemberRecord[] {
  const name = { namespace: CLUSTER_NAMESPACE, key: RECORDS_PREFIX + clusterId };
  const content = keys.query({ type: 'get', ...name }).versions[0]?.content;
  return content === undefined ? [] : JSON.parse(Buffer.from(content).toString()).members;
}

export class MemberRecords {
  readonly #keys: KvClient<{ readonly members: readonly MemberRecord[] }>;
  readonly #key: string;

  constructor(proposer: KvProposer, clusterId: string) {
    this.#keys = new KvClient({ proposer, namespace: CLUSTER_NAMESPACE });
    this.#key = RECORDS_PREFIX + clusterId;
  }

  async read(wait: WaitOptions): Promise<StoredRecords> {
    const found = await this.#keys.get(this.#key, wait);
    return { records: found?.content?.members ?? [], revision: found?.revision ?? 0 };
  }

  /** Rejects with ERR_CONDITION if the key is no longer at `ifRevision`. */
  async write(
    records: readonly MemberRecord[],
    ifRevision: number,
    wait: WaitOptions,
  ): Promise<StoredRecords> {
    const written = await this.#keys.set(this.#key, { members: records }, { ...wait, ifRevision });
    return { records, revision: written.revision };
  }
}

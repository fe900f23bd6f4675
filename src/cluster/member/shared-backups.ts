// Records in the cluster that all members back up into one directory. A member with an empty disk
// has no record of its own, and would take the bare mount point of a share for a new directory.
//
// A directory counts as shared once it has a marker of every member. So nothing is recorded for a
// directory that is local to each host, and a new host creates that directory as usual.
import type { FolderRecord } from '../../backups/index.ts';
import type { Logger, MemberId } from '../../contracts/index.ts';
import { KvClient, type KvMachine, type KvProposer } from '../../kv/index.ts';
import { CLUSTER_NAMESPACE } from '../../lib/cluster-namespace.ts';

export interface SharedBackupsParts {
  /** The result of `ownerOf`, so a restored cluster begins without records. */
  readonly owner: string;
  readonly self: MemberId;
  readonly members: () => readonly MemberId[];
  /** The member has caught up before its backups begin. */
  readonly keys: Pick<KvMachine, 'query'>;
  readonly proposer: KvProposer;
  readonly logger: Logger;
}

export class SharedBackups implements FolderRecord {
  readonly #parts: SharedBackupsParts;
  /** Undefined for a store that is no directory. */
  #folder: string | undefined;

  constructor(parts: SharedBackupsParts) {
    this.#parts = parts;
  }

  async has(folder: string): Promise<boolean> {
    return this.#parts.members().some((id) => this.#folderOf(id) === folder);
  }

  async add(folder: string): Promise<void> {
    this.#folder = folder;
  }

  /** `others` are the other members that have a marker in the store. It never rejects. */
  async noteSharers(others: readonly MemberId[], signal: AbortSignal): Promise<void> {
    const { logger, members, proposer, self } = this.#parts;
    const folder = others.length === 0 ? undefined : this.#folder;
    // A member without a marker may be new, so a record stays while anyone shares the directory.
    const isShared = members().every((id) => id === self || others.includes(id));
    if (folder === this.#folderOf(self) || (folder !== undefined && !isShared)) return;
    const records = new KvClient({ proposer, namespace: CLUSTER_NAMESPACE });
    try {
      if (folder === undefined) await records.delete(this.#keyOf(self), { signal });
      else await records.set(this.#keyOf(self), { folder }, { signal });
    } catch (err) {
      const message = 'the path of the backups could not be recorded in the cluster';
      if (!signal.aborted) logger.warn({ err }, message);
    }
  }

  #folderOf(id: MemberId): string | undefined {
    const name = { namespace: CLUSTER_NAMESPACE, key: this.#keyOf(id) };
    const content = this.#parts.keys.query({ type: 'get', ...name }).versions[0]?.content;
    return content && JSON.parse(Buffer.from(content).toString()).folder;
  }

  #keyOf(id: MemberId): string {
    return `backups/${this.#parts.owner}/${id}`;
  }
}

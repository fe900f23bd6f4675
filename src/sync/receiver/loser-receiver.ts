// Stores the records of the conflicts that other sites have decided, unless this site has them.
import { byteValues, KvClient, type KvProposer } from '../../kv/index.ts';
import type { Version } from '../../versions/index.ts';
import { ConflictStore, type RecordedConflict } from '../conflict-records/conflict-store.ts';
import { conflictsOf, supersededIdOf } from '../conflict-records/stored-conflict.ts';
import { receivedRecord } from '../conflict-records/travelling-records.ts';
import type { Reception, VersionPlan, VersionPlanner } from './version-planner.ts';

type BoundedStore = Pick<ConflictStore<unknown>, 'conditionsFor' | 'makeRoom' | 'trim'>;

export class LoserReceiver implements VersionPlanner {
  readonly namespace: string;
  readonly #owner: string;
  readonly #bounded: BoundedStore;
  readonly #conflicts: ConflictStore<Uint8Array>;
  readonly #records: KvClient<Uint8Array>;
  /** The highest number of new records in any plan so far. */
  #maxNew = 1;

  /** `owner` is the namespace of the keys. `proposer` is used only for reads. */
  constructor(owner: string, proposer: KvProposer, bounded: BoundedStore) {
    const codec = byteValues();
    this.namespace = conflictsOf(owner);
    this.#owner = owner;
    this.#bounded = bounded;
    this.#conflicts = new ConflictStore({ proposer, namespace: owner, codec });
    this.#records = new KvClient({ proposer, namespace: this.namespace, codec });
  }

  async plan(versions: readonly Version[]): Promise<VersionPlan> {
    const records = new Map<string, RecordedConflict>();
    const receptions: Reception[] = [];
    for (const version of versions) {
      const record = receivedRecord(version, this.#owner);
      const id = record && supersededIdOf(record.conflict);
      const isNew = record && id && !records.has(id) && !(await this.#has(id, record.conflict.key));
      if (isNew) records.set(id, this.#conflicts.record(record, undefined, {}, id));
      receptions.push({ type: isNew ? 'taken' : 'known' });
    }
    const all = [...records.values()];
    const conditions = this.#bounded.conditionsFor(all, true);
    this.#maxNew = Math.max(this.#maxNew, all.length);
    return { writes: all.map(({ write }) => write), conditions, receptions, open: [] };
  }

  renew(): Promise<void> {
    return this.#bounded.trim();
  }

  makeRoom(): Promise<boolean> {
    return this.#bounded.makeRoom(this.#maxNew);
  }

  /** Both sites often decide the same conflict. A record that was deleted here stays deleted. */
  async #has(id: string, key: string): Promise<boolean> {
    if ((await this.#records.history(id, { limit: 1 })).length > 0) return true;
    const own = await this.#conflicts.about(key);
    return own.some(({ conflict, hasLoser }) => hasLoser && supersededIdOf(conflict) === id);
  }
}

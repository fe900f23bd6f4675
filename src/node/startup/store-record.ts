// The identity record as it is now, and whether the store has an older one.
import type { Clock } from '../../contracts/index.ts';
import { encodeIdentity, type StoreIdentity } from '../../formats/index.ts';
import type { KnownMembers, RaftState } from '../../raft/index.ts';

export interface StoreRecordOptions {
  readonly clock: Pick<Clock, 'now'>;
  readonly electionMinMs: number;
}

export class StoreRecord {
  readonly #state: Pick<RaftState, 'silentUntilMs' | 'snapshots'>;
  readonly #options: StoreRecordOptions;
  #identity: StoreIdentity;
  #isUnwritten = false;
  /** The latest snapshot when the record was last written. */
  #snapshot: string | undefined;

  constructor(
    identity: StoreIdentity,
    state: Pick<RaftState, 'silentUntilMs' | 'snapshots'>,
    options: StoreRecordOptions,
  ) {
    this.#identity = identity;
    this.#state = state;
    this.#options = options;
    this.#snapshot = state.snapshots.latest?.id;
  }

  get identity(): StoreIdentity {
    return this.#identity;
  }

  /** The leader that has added this member has told it the id of the cluster. */
  joined(clusterId: string): void {
    this.#identity = { ...this.#identity, clusterId };
    this.#isUnwritten = true;
  }

  /**
   * The state machine is wrong until it is restored from a snapshot of entry `repairFrom`, or of a
   * later one; 0: it is right again.
   */
  repair(repairFrom: number): void {
    this.#identity = { ...this.#identity, repairFrom };
    this.#isUnwritten = true;
  }

  /** The machine's commands for a recovered store are applied. */
  recovered(): void {
    this.#identity = { ...this.#identity, isRecovering: false };
    this.#isUnwritten = true;
  }

  /** The record that the next write must carry; undefined when the store has it already. */
  take(known: KnownMembers | undefined): Uint8Array | undefined {
    this.#follow();
    if (known !== undefined) {
      const { admitted, pins } = known;
      this.#identity = { ...this.#identity, admitted, pins };
    } else if (!this.#isUnwritten) {
      return undefined;
    }
    this.#isUnwritten = false;
    return encodeIdentity(this.#identity);
  }

  #follow(): void {
    const { clock, electionMinMs } = this.#options;
    const { silentUntilMs, snapshots } = this.#state;
    // Once the promises of earlier runs have expired, only the promise of this run is left.
    if (this.#identity.patienceMs !== electionMinMs && clock.now() >= silentUntilMs) {
      this.#identity = { ...this.#identity, patienceMs: electionMinMs };
      this.#isUnwritten = true;
    }
    // A store can drop damaged records before a snapshot only if none has the last identity record.
    if (this.#snapshot !== snapshots.latest?.id) {
      this.#snapshot = snapshots.latest?.id;
      this.#isUnwritten = true;
    }
    // The core may ask for a newer snapshot than the one with which the repair began.
    const { repairFrom } = this.#identity;
    if (repairFrom > 0 && snapshots.repairFrom > repairFrom) this.repair(snapshots.repairFrom);
  }
}

// Finds out whether this member's state machine has diverged from the others, and has it repaired.
//
// The problem: a, b and c apply the same entries, but a bug or a damaged disk gives c another
// state. c then answers reads wrongly, and nobody notices.
//
// The obvious answer is that the leader compares all states and tells c. But the message can be
// lost, the leader may be the diverged member, and members that are down would never hear of it.
//
// The rule: each member takes a digest of its state just before each `verify` entry and reports it
// to the leader. A later `verify` entry says which digest a majority had. It is in the log, so it
// reaches every member, in order, whoever leads. A member with another digest answers no reads, and
// leads only to hand over, until it is restored from a snapshot that was taken after that entry by
// a member that has not diverged. If no majority has the same state, nobody can tell who is right:
// all members stop.
import type { Clock, Logger, StateMachine } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { type DigestAt, type DigestComparison, MAX_DIGESTS } from '../../formats/index.ts';
import { isThenable } from '../../host/index.ts';
import type { MachineGuard } from '../../machines/abilities/index.ts';
import type { RaftState } from '../../raft/index.ts';
import { membersOf } from '../../raft/index.ts';
import type { EventQueue } from '../event-queue.ts';
import type { AppliedAt } from '../machine/applied-point.ts';
import type { SessionApplier } from '../machine/session-applier.ts';
import { stateDigest } from '../machine/state-digest.ts';
import type { Announcer } from '../observe/announcer.ts';
import type { DivergenceEvent } from '../observe/events.ts';
import type { StoreRecord } from '../startup/store-record.ts';
import type { ReportSender } from './report-sender.ts';
import { isVerdict, type Verifier } from './verifier.ts';

export interface DivergenceParts {
  readonly state: RaftState;
  readonly options: {
    readonly clock: Pick<Clock, 'after' | 'now'>;
    readonly electionMinMs: number;
    readonly logger: Logger;
    readonly stateMachine: Pick<StateMachine<never, unknown>, 'digest' | 'version'> & {
      readonly guard?: Pick<MachineGuard, 'isComparable'> | undefined;
    };
  };
  /** The library's own part of the state, which belongs into the digest as well. */
  readonly sessions: Pick<SessionApplier<never, unknown>, 'table'>;
  readonly record: Pick<StoreRecord, 'identity' | 'repair'>;
  readonly verifier: Pick<Verifier, 'digested' | 'digestsAt' | 'hurry' | 'receive'>;
  readonly reports: Pick<ReportSender, 'send'>;
  readonly queue: Pick<EventQueue, 'push'>;
  readonly announcer: Pick<Announcer, 'announce' | 'divergence'>;
}

/** Parts whose current work is useless once the state machine is known to be wrong. */
export interface MachineUsers {
  /** See `Snapshotter`. */
  readonly snapshotter: { giveUp(): void };
  /** See `Reads`. */
  readonly reads: { failAll(error: CoxswainError): void };
}

/** Repairs in one run. If the state differs once more, the fault is in this member's own code. */
const MAX_REPAIRS = 3;

export class Divergence {
  readonly #parts: DivergenceParts;
  /** Set by `connect`, because these parts need this one to be made. */
  #users: MachineUsers | undefined;
  /** Entries up to here were in the log when the node was opened. */
  readonly #historyUpTo: number;
  readonly #digests = new Map<number, string>();
  #repairFrom: number;
  #repairs = 0;
  /** The last index at which this member had the digest of a majority. */
  #lastEqual = 0;
  #found: DivergenceEvent | undefined;
  /** No majority agrees: this node is about to stop. */
  #isOver = false;

  constructor(parts: DivergenceParts) {
    this.#parts = parts;
    this.#historyUpTo = parts.state.log.last;
    const { repairFrom } = parts.record.identity;
    // The core also waits for a repair if the machine's own data is missing or too old.
    this.#repairFrom = Math.max(repairFrom, parts.state.snapshots.repairFrom);
    if (repairFrom === 0) return;
    parts.options.logger.error(
      { repairFrom },
      'the state machine has diverged: it differs from the others, and is not repaired yet',
    );
  }

  /** Called once, before the node takes its first step. */
  connect(users: MachineUsers): void {
    this.#users = users;
  }

  get isDiverged(): boolean {
    return this.#repairFrom > 0 || this.#isOver;
  }

  /** The latest digests of this member, in order. */
  get digests(): readonly DigestAt[] {
    return [...this.#digests].map(([index, digest]) => ({ index, digest }));
  }

  /** The error that a read gets; undefined while the state machine may be asked. */
  refusal(): CoxswainError | undefined {
    return this.isDiverged ? untrusted() : undefined;
  }

  /** See `MachineUpkeep.verify`. */
  apply(
    index: number,
    compared: DigestComparison | undefined,
    at: AppliedAt | undefined,
  ): PromiseLike<void> | undefined {
    const ending = compared && this.#judge(index, compared);
    if (ending !== undefined) return ending;
    const { clock, stateMachine: machine } = this.#parts.options;
    if (at === undefined || this.isDiverged || machine.digest === undefined) return undefined;
    // Until all members run the newer code, it may represent the same state in another way.
    if ((machine.version ?? 1) !== at.machineVersion) return undefined;
    if (machine.guard?.isComparable() === false) return undefined;
    const startMs = clock.now();
    const digest = machine.digest();
    if (!isThenable(digest)) {
      this.#keep(index, at, digest, startMs);
      return undefined;
    }
    return digest.then((text) => this.#keep(index, at, text, startMs));
  }

  /** The state machine was restored from a snapshot of entry `index`. */
  restored(index: number): void {
    this.#digests.clear();
    const { announcer, options, record, state } = this.#parts;
    if (this.#repairFrom === 0 || index < this.#repairFrom) return;
    // The core may have asked for a newer snapshot since.
    if (state.snapshots.repairFrom > 0) return;
    // After a restart nobody knows any more what was found.
    const unknown = {
      lastEqual: 0,
      firstUnequal: this.#repairFrom,
      members: [state.id],
      isSelf: true,
      digest: undefined,
      expected: undefined,
    };
    this.#repairFrom = 0;
    record.repair(0);
    options.logger.info({ index, recovered: true }, 'the machine is repaired');
    announcer.divergence({ ...(this.#found ?? unknown), repaired: true });
  }

  /** Tells all members the digests of this one: the leader compares them. */
  report(): void {
    const { reports, state, verifier } = this.#parts;
    const { config, id, leader } = state;
    const { digests } = this;
    if (digests.length === 0) return;
    verifier.receive(id, digests);
    if (leader === undefined) return;
    // The members that do not lead can then name all digests when a difference is found.
    for (const to of membersOf(config)) {
      if (to !== id) reports.send(to, { type: 'digest-report', digests });
    }
  }

  #keep(index: number, at: AppliedAt, digest: unknown, startMs: number): void {
    this.#parts.verifier.digested(this.#parts.options.clock.now() - startMs);
    if (typeof digest !== 'string') {
      throw new TypeError(`digest() gave ${typeof digest}, not a string`);
    }
    this.#digests.set(index, stateDigest(digest, at, this.#parts.sessions.table));
    for (const each of this.#digests.keys()) {
      if (this.#digests.size <= MAX_DIGESTS) break;
      this.#digests.delete(each);
    }
    this.report();
  }

  /** Judges this member by a comparison. Returns a promise that rejects if the node has to stop. */
  #judge(at: number, compared: DigestComparison): PromiseLike<void> | undefined {
    const { announcer, state, verifier } = this.#parts;
    const { digest: expected, index, odd } = compared;
    const digest = this.#digests.get(index);
    const event = this.#eventOf(compared, digest);
    const isHistory = at <= this.#historyUpTo;
    if (expected === undefined) {
      // The node was restarted after that, so somebody may have fixed it: compare again at once.
      if (!isHistory) return this.#end(event, disagreement(compared));
      verifier.hurry();
      return undefined;
    }
    // Without a digest here, this member may have reported one before it was restarted.
    const isSelf = digest === undefined ? odd.includes(state.id) : digest !== expected;
    if (digest === expected) this.#lastEqual = Math.max(this.#lastEqual, index);
    if (isSelf && !this.isDiverged) this.#distrust(at, event);
    else if (isVerdict(compared) && !isHistory && !isSelf) announcer.divergence(event);
    return undefined;
  }

  /** Stops the node, on a leader after a while. Until then nothing is applied or read. */
  #end(event: DivergenceEvent, error: CoxswainError): PromiseLike<void> {
    this.#isOver = true;
    this.#stopUsers();
    // At once: this node is about to stop.
    this.#parts.announcer.announce('divergence', event);
    const others = this.#farewell();
    if (others === undefined) throw error;
    return others.then(() => {
      throw error;
    });
  }

  #distrust(at: number, found: DivergenceEvent): void {
    const { announcer, options, queue, record, state } = this.#parts;
    const members = [...new Set([...found.members, state.id])];
    const event = { ...found, members, isSelf: true };
    this.#found = event;
    if (this.#repairs === MAX_REPAIRS) {
      announcer.announce('divergence', event);
      throw hopeless(event);
    }
    this.#repairs++;
    this.#repairFrom = at;
    this.#digests.clear();
    record.repair(at);
    queue.push({ type: 'repair', index: at });
    const { firstUnequal, lastEqual } = event;
    options.logger.error(
      { lastEqual, firstUnequal },
      'the state machine has diverged: it differs from those of a majority',
    );
    this.#stopUsers();
    announcer.divergence(event);
  }

  #stopUsers(): void {
    this.#users?.snapshotter.giveUp();
    this.#users?.reads.failAll(untrusted());
  }

  /** On a leader: resolves when the others can have heard what is committed, with a heartbeat. */
  #farewell(): Promise<void> | undefined {
    const { options, state } = this.#parts;
    if (state.role !== 'leader') return undefined;
    return new Promise((resolve) => void options.clock.after(options.electionMinMs, resolve));
  }

  #eventOf(compared: DigestComparison, digest: string | undefined): DivergenceEvent {
    const { digest: expected, index: firstUnequal, odd: members } = compared;
    const lastEqual = Math.max(compared.lastEqual, this.#lastEqual);
    const digests = this.#parts.verifier.digestsAt(firstUnequal);
    const self = { isSelf: false, digest, expected, digests, repaired: false };
    return { lastEqual: Math.min(lastEqual, firstUnequal - 1), firstUnequal, members, ...self };
  }
}

function untrusted(): CoxswainError {
  const message = 'the state machine of this member has diverged, and is being repaired';
  return new CoxswainError('ERR_DIVERGED', message, { outcome: 'not-applied', retryable: true });
}

function disagreement({ index, lastEqual }: DigestComparison): CoxswainError {
  const message =
    `no majority of members has the same state before entry ${index}; ` +
    `the last one at which all were equal is ${lastEqual}`;
  return new CoxswainError('ERR_DIVERGED', message, { index, outcome: 'unknown' });
}

function hopeless({ firstUnequal: index }: DivergenceEvent): CoxswainError {
  const message = `the state machine has diverged again, after ${MAX_REPAIRS} repairs`;
  return new CoxswainError('ERR_DIVERGED', message, { index, outcome: 'unknown' });
}

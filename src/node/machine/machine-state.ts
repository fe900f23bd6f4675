// The whole state at one entry: it is captured for a snapshot, or replaced by one. It consists of
// the host's state machine and of the library's own part, the sessions.
import type {
  LogPosition,
  SnapshotMeta,
  SnapshotSource,
  StateMachine,
} from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { encodeSessions, readTable, type SnapshotContent } from '../../formats/index.ts';
import { andThen, isOfStore } from '../../host/index.ts';
import { messageOf } from '../../lib/error-helpers.ts';
import type { Sessions } from '../../raft/index.ts';
import { checkPosition } from '../startup/restore-plan.ts';
import { type AppliedAt, checkVersion } from './applied-point.ts';
import type { Applier } from './applier.ts';
import type { MachineProgress } from './machine-progress.ts';
import type { SessionApplier } from './session-applier.ts';
import { WatchedChunks } from './watched.ts';

export interface MachineStateParts {
  readonly machine: Pick<
    StateMachine<never, unknown>,
    | 'changesSince'
    | 'lastApplied'
    | 'restore'
    | 'restoreChanges'
    | 'snapshot'
    | 'syncApplied'
    | 'version'
  > & { readonly progress?: MachineProgress | undefined };
  readonly applier: Pick<
    Applier<never, unknown, never, unknown>,
    'applied' | 'exclusive' | 'fail' | 'keep' | 'kept' | 'moveTo' | 'work'
  >;
  readonly sessions: Pick<SessionApplier<never, unknown>, 'replace' | 'table'>;
}

/** The content of a snapshot. */
export interface Captured {
  readonly at: AppliedAt;
  readonly library: readonly Uint8Array[];
  /** May be read later, while further entries are applied. */
  readonly machine: SnapshotSource;
  /** True if `machine` has only the changes since the previous snapshot. */
  readonly isIncremental?: boolean;
  /** Exists for a shallow snapshot, whose `machine` is empty: what the machine has synced. */
  readonly synced?: LogPosition;
  /** True if the state machine was asked for its changes, and gave none. */
  readonly isDeclined?: boolean;
  /** How far a state machine that keeps its state itself has stored it. */
  readonly durable: LogPosition | undefined;
  /** The last entry that has had an effect on such a machine. */
  readonly lastEffect?: number;
}

/** A part of a chain of incremental snapshots. */
export interface ChainPart {
  readonly open: () => PromiseLike<SnapshotContent>;
  readonly at: AppliedAt;
}

export class MachineState {
  readonly #parts: MachineStateParts;

  constructor(parts: MachineStateParts) {
    this.#parts = parts;
  }

  /** Index of the last entry that was applied. */
  get applied(): number {
    return this.#parts.applier.applied;
  }

  /**
   * Captures the state at one entry. With `previous`, the position of the last capture, it may
   * capture only the changes since then, and with `isShallow` nothing of the state machine. Rejects
   * with what the state machine throws.
   */
  capture(previous?: AppliedAt, isShallow = false): Promise<Captured> {
    return this.#exclusive((at) => {
      const { machine, sessions } = this.#parts;
      const library = encodeSessions(sessions.table);
      if (machine.syncApplied !== undefined) return this.#captureSynced(at, library, isShallow);
      const whole = (why?: Pick<Captured, 'isDeclined'>) =>
        andThen(machine.snapshot(), (source) =>
          this.#withDurable({ at, library, machine: source, ...why }),
        );
      if (previous === undefined || !canFollow(previous, at)) return whole();
      return andThen(machine.changesSince?.(previous.index), (changes) => {
        if (changes === undefined) return whole({ isDeclined: true });
        return this.#withDurable({ at, library, machine: changes, isIncremental: true });
      });
    });
  }

  /**
   * Replaces the whole state by a snapshot that was taken at `at`. Nothing is applied before the
   * restore is over; the next entry is the one after the snapshot. A state machine that keeps its
   * state itself and is at that entry already, or further, keeps it.
   *
   * Resolves with false, without calling `open`, when the entries up to `at` have been applied by
   * then. A repair restores the snapshot in any case, because the state is wrong. If a restore
   * fails, the node stops. An incremental snapshot needs the `earlier` parts, the oldest first.
   */
  restore(
    open: () => PromiseLike<SnapshotContent>,
    at: AppliedAt,
    isRepair = false,
    earlier: readonly ChainPart[] = [],
    lastEffect?: number,
  ): Promise<boolean> {
    const { applier, sessions } = this.#parts;
    let begun = false;
    return new Promise((resolve, reject) => {
      applier.exclusive<Sessions | undefined>({
        inStep: false,
        run: (now) => {
          begun = true;
          if (isRepair) applier.keep(0);
          else if (at.index <= now.index) return undefined;
          return this.#read({ open, at }, earlier, lastEffect);
        },
        done: (table) => {
          if (table !== undefined) {
            sessions.replace(table);
            applier.moveTo(at);
          }
          resolve(table !== undefined);
        },
        failed: (cause) => {
          if (!begun) return reject(cause);
          // Part of the state may be gone, so the node cannot go on.
          const error = restoreError(cause, at.index);
          applier.fail(error);
          reject(error);
        },
      });
    });
  }

  /** Restores the state machine, and returns the sessions of the snapshot. */
  async #read(
    last: ChainPart,
    earlier: readonly ChainPart[],
    lastEffect: number | undefined,
  ): Promise<Sessions> {
    const { applier, machine } = this.#parts;
    const { at, open } = last;
    const { index } = at;
    checkVersion(at, machine.version ?? 1, index);
    const isKept = index <= applier.kept;
    if (!isKept && earlier.length > 0 && machine.restoreChanges === undefined) {
      const message =
        `the snapshot at index ${index} is incremental, but the state machine has no ` +
        'restoreChanges(). Start this member once with the machine that has it, and maxParts 1';
      throw new CoxswainError('ERR_STORE_FORMAT', message);
    }
    for (const [place, part] of isKept ? [] : earlier.entries()) {
      const content = await opened(part.open, part.at.index);
      await this.#feed(content, { ...metaOf(part.at), hasMore: true }, place > 0);
    }
    const content = await opened(open, index);
    const table = readTable(content.library, index);
    if (isKept) await content.machine.return();
    else await this.#feed(content, metaOf(at), earlier.length > 0);
    if (isKept) return table;
    // The end of a repair is recorded next. A power cut must not bring back the wrong state then.
    const synced = machine.syncApplied && (await this.#sync(lastEffect ?? 0, index));
    machine.progress?.reset(synced?.index ?? lastEffect ?? index);
    return table;
  }

  /** Once the machine has synced, it needs none of the log up to `at`. */
  async #captureSynced(
    at: AppliedAt,
    library: readonly Uint8Array[],
    isShallow: boolean,
  ): Promise<Captured> {
    const { machine } = this.#parts;
    const synced = await this.#sync(machine.progress?.lastEffect ?? 0, at.index);
    const common = { at, library, durable: at, lastEffect: synced.index };
    if (isShallow) return { ...common, machine: [], synced };
    return { ...common, machine: await machine.snapshot() };
  }

  /** Has the machine sync its state, which must then be that of an entry in [least, most]. */
  async #sync(least: number, most: number): Promise<LogPosition> {
    const { machine } = this.#parts;
    await machine.syncApplied?.();
    const synced = checkPosition(await machine.lastApplied?.());
    if (synced.index >= least && synced.index <= most) return synced;
    const expected = least === most ? `entry ${most}` : `an entry from ${least} to ${most}`;
    throw new TypeError(
      `after syncApplied(), lastApplied() gave entry ${synced.index} instead of ${expected}. ` +
        'Store the position with every command, tick and restore',
    );
  }

  async #feed(content: SnapshotContent, meta: SnapshotMeta, isChanges: boolean): Promise<void> {
    const { applier, machine } = this.#parts;
    const pieces = new WatchedChunks(content.machine, () => applier.work.chunkRestored());
    try {
      await (isChanges ? machine.restoreChanges?.(pieces, meta) : machine.restore(pieces, meta));
    } catch (cause) {
      throw pieces.failure === undefined ? cause : unreadable(pieces.failure.cause, meta.index);
    }
    if (pieces.failure !== undefined) throw unreadable(pieces.failure.cause, meta.index);
  }

  #withDurable(taken: Omit<Captured, 'durable'>): Captured | PromiseLike<Captured> {
    const { machine } = this.#parts;
    const durable = machine.lastApplied?.();
    if (durable === undefined) return { ...taken, durable };
    const effect = machine.progress && { lastEffect: machine.progress.lastEffect };
    return andThen(durable, (given) => ({ ...taken, ...effect, durable: checkPosition(given) }));
  }

  #exclusive<T>(run: (at: AppliedAt) => T | PromiseLike<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      this.#parts.applier.exclusive<T>({ inStep: true, run, done: resolve, failed: reject });
    });
  }
}

/** The parts of a chain share their versions and members, which only the last one has to store. */
function canFollow(previous: AppliedAt, at: AppliedAt): boolean {
  if (at.index <= previous.index || at.members?.index !== previous.members?.index) return false;
  return at.features === previous.features && at.machineVersion === previous.machineVersion;
}

function metaOf({ index, machineVersion, term, timeMs }: AppliedAt): SnapshotMeta {
  return { index, term, timeMs, machineVersion };
}

async function opened(
  open: () => PromiseLike<SnapshotContent>,
  index: number,
): Promise<SnapshotContent> {
  try {
    return await open();
  } catch (cause) {
    throw unreadable(cause, index);
  }
}

function unreadable(cause: unknown, index: number): CoxswainError {
  if (isFinal(cause)) return cause;
  const message = `the snapshot at index ${index} could not be read: ${messageOf(cause)}`;
  return new CoxswainError('ERR_STORE_FAILED', message, { cause, index, outcome: 'unknown' });
}

function restoreError(cause: unknown, index: number): CoxswainError {
  if (isFinal(cause)) return cause;
  const text = messageOf(cause);
  const message = `the state machine could not restore the snapshot at index ${index}: ${text}`;
  return new CoxswainError('ERR_STATE_MACHINE', message, { cause, index, outcome: 'unknown' });
}

function isFinal(cause: unknown): cause is CoxswainError {
  if (!(cause instanceof CoxswainError)) return false;
  return isOfStore(cause) || cause.code === 'ERR_VERSION_UNSUPPORTED';
}

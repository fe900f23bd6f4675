// Gives a state machine with `applyBatch` several commands at once. The result of each entry is the
// same as if it were applied alone, wherever a batch begins and ends.
import type { Codec, Committed, LogEntry } from '../../contracts/index.ts';
import { decodeBody, decodeSessionBody } from '../../formats/index.ts';
import { isThenable } from '../../host/index.ts';
import { messageOf } from '../../lib/error-helpers.ts';
import type { SequenceName } from '../../raft/index.ts';
import { EntryContext, type LogSays } from './entry-context.ts';
import type { SessionApplier, Settled } from './session-applier.ts';

export interface BatchesParts<C, R> {
  readonly applyBatch: (
    entries: readonly Committed<C>[],
  ) => readonly R[] | PromiseLike<readonly R[]>;
  readonly codec: Pick<Codec<C>, 'decode'>;
  readonly sessions: Pick<SessionApplier<C, R>, 'judge' | 'keep'>;
  readonly entryAt: (index: number) => LogEntry | undefined;
}

/** One entry of a batch. */
interface BatchSlot {
  readonly entry: LogEntry;
  /** True when the entry needs no result from the state machine. */
  readonly isReady: boolean;
  /** The result of an entry that is ready. */
  readonly settled: Settled;
  /** The command of a session, if it is one and not ready. */
  readonly command: SequenceName | undefined;
}

/** Settles the entries of a batch, once the state machine has answered. */
export type SettleBatch = (settle: (entry: LogEntry, result: unknown) => void) => void;

/** A batch that the state machine has been given. */
export interface BegunBatch {
  /** The number of its entries. */
  readonly count: number;
  readonly settle: SettleBatch | PromiseLike<SettleBatch>;
}

export function isCommand({ kind }: LogEntry): boolean {
  return kind === 'command' || kind === 'session-command';
}

export class Batches<C, R> {
  readonly #parts: BatchesParts<C, R>;

  constructor(parts: BatchesParts<C, R>) {
    this.#parts = parts;
  }

  /**
   * Applies commands from `from` on, before `until`, as long as they follow each other and are in
   * memory, as the first one is. Throws what the state machine throws.
   */
  apply(from: number, until: number, log: LogSays): BegunBatch {
    const places: BatchSlot[] = [];
    const committed: Committed<C>[] = [];
    for (let index = from; index < until; index++) {
      const entry = this.#parts.entryAt(index);
      if (entry === undefined || !isCommand(entry)) break;
      const place = this.#judge(entry, from);
      if (place === undefined) break;
      places.push(place);
      if (!place.isReady) committed.push(this.#decode(place, log));
    }
    const results = committed.length === 0 ? [] : this.#parts.applyBatch(committed);
    const settleBy = (answers: readonly R[]): SettleBatch => {
      checkResults(answers, committed.length);
      return (settle) => this.#settle(places, answers, settle);
    };
    const settle = isThenable(results) ? results.then(settleBy) : settleBy(results);
    return { count: places.length, settle };
  }

  /** Undefined for a repeat of a command in this batch, whose result is not known yet. */
  #judge(entry: LogEntry, from: number): BatchSlot | undefined {
    if (entry.kind === 'command') {
      return { entry, isReady: false, settled: undefined, command: undefined };
    }
    const judged = this.#parts.sessions.judge(entry, from);
    if (judged === undefined) return undefined;
    const { command } = judged;
    if (command !== undefined) return { entry, isReady: false, settled: undefined, command };
    return { entry, isReady: true, settled: judged.settled, command: undefined };
  }

  #decode({ command, entry }: BatchSlot, log: LogSays): Committed<C> {
    const context = new EntryContext(entry, log, command?.session);
    try {
      const { codec } = this.#parts;
      const isOfSession = command !== undefined;
      const value = isOfSession ? decodeSessionBody(codec, entry) : decodeBody(codec, entry);
      return { command: value, context };
    } catch (cause) {
      throw new UndecodedError(entry.index, cause);
    }
  }

  #settle(
    places: readonly BatchSlot[],
    answers: readonly R[],
    settle: (entry: LogEntry, result: unknown) => void,
  ): void {
    let next = 0;
    for (const { command, entry, isReady, settled } of places) {
      if (isReady) {
        settle(entry, settled);
        continue;
      }
      const answer = answers[next++] as R;
      const result =
        command === undefined ? answer : this.#parts.sessions.keep(entry, command, answer);
      settle(entry, result);
    }
  }
}

/**
 * A command could not be decoded. The error must name its index, not the first one of the batch.
 */
export class UndecodedError extends Error {
  override readonly name = 'UndecodedError';
  readonly index: number;

  constructor(index: number, cause: unknown) {
    super(messageOf(cause), { cause });
    this.index = index;
  }
}

function checkResults(answers: unknown, expected: number): void {
  const given = Array.isArray(answers) ? `${answers.length} results` : typeof answers;
  if (Array.isArray(answers) && answers.length === expected) return;
  throw new TypeError(`applyBatch() gave ${given} for ${expected} commands`);
}

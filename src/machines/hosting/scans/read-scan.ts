// The reader of `cluster.scan`. It asks for a part only when the loop has used up the last one, so
// a slow loop holds one part in memory. Between parts, it leaves the event loop to other work.
import type { Clock, WaitOptions } from '../../../contracts/index.ts';
import { CoxswainError } from '../../../errors.ts';
import {
  nextTurn,
  pause,
  untilClosing,
  whenAborted,
  withWaitOptions,
} from '../../../host/index.ts';
import type { ScanAnswer, ScanChannel, ScanQuestion } from '../../../http/internal.ts';
import { type DeclaredIndexes, entriesIn, type LargeMap } from '../../index.ts';

/** The state of a defined machine. */
export type StateOfMachine<D> = D extends { readonly create: () => { readonly state: infer S } }
  ? S
  : never;

/** The fields of a state that hold a `LargeMap`. */
export type ScannedField<S> = unknown extends S
  ? string
  : {
      [F in keyof S & string]: unknown extends S[F]
        ? F
        : [Extract<S[F], LargeMap<unknown, DeclaredIndexes>>] extends [never]
          ? never
          : F;
    }[keyof S & string];

/** The values of the `LargeMap` in a field of a state. */
export type ScannedValue<S, F> = F extends keyof S
  ? NonNullable<S[F]> extends Iterable<[string, infer V]>
    ? V
    : unknown
  : unknown;

export interface ScanParts {
  readonly channel: ScanChannel;
  readonly clock: Clock;
  /** Returns why the cluster may not answer. */
  readonly cause: () => unknown;
  /** Aborts when the cluster has closed. */
  readonly closing: AbortSignal;
}

const DEFAULT_MS = 10_000;
/** A loop that is slow tells the member this often that it has not abandoned the scan. */
const KEEP_MS = 10_000;
/** While commands come, a scan pauses for twice the time that its last part has taken. */
const PAUSE_FACTOR = 2;
/** A loop that took longer has probably waited for something, and has left room by itself. */
const MAX_PAUSE_MS = 20;

export async function* readScan(
  parts: ScanParts,
  machine: string,
  path: readonly string[],
  options: WaitOptions,
): AsyncGenerator<[string, unknown], undefined, undefined> {
  const { clock, closing } = parts;
  const { signal } = options;
  const calls = new ScanCalls(parts, options);
  const leaves = [signal, closing].map((each) => whenAborted(each, () => calls.close()));
  try {
    let answer = await calls.ask(['open', machine, path]);
    for (let part = 1; ; part++) {
      const startMs = clock.now();
      for (const entry of entriesIn(answer.entries)) {
        if (signal?.aborted === true) throw aborted(signal.reason);
        closing.throwIfAborted();
        yield entry;
        if (!answer.isLast && clock.now() - calls.askedMs > KEEP_MS) {
          await calls.ask(['keep', answer.scan]);
        }
      }
      if (answer.isLast) return undefined;
      const pauseMs = Math.round(Math.min(PAUSE_FACTOR * (clock.now() - startMs), MAX_PAUSE_MS));
      const mustPause = answer.isBusy && pauseMs > 0;
      await untilClosing(closing, () =>
        mustPause ? pause(clock, pauseMs, signal) : nextTurn(clock),
      );
      answer = await calls.ask(['read', answer.scan, part]);
    }
  } finally {
    for (const leave of leaves) leave();
    calls.close();
  }
}

/** Gives each call its deadline, and closes the view, also one that is opened too late. */
class ScanCalls {
  askedMs = 0;
  readonly #parts: ScanParts;
  readonly #wait: WaitOptions & { readonly timeoutMs: number };
  /** The id of the scan, while the member has its view. */
  #scan: string | undefined;
  #isClosed = false;

  constructor(parts: ScanParts, { signal, timeoutMs = DEFAULT_MS }: WaitOptions) {
    this.#parts = parts;
    this.#wait = { signal, timeoutMs };
  }

  ask(question: ScanQuestion): Promise<ScanAnswer> {
    const { cause, channel, clock, closing } = this.#parts;
    this.askedMs = clock.now();
    return withWaitOptions('scan', this.#wait, { cause, clock, closing }, async () => {
      const answer = await channel.ask(question, this.#wait.timeoutMs);
      this.#scan = answer.isLast ? undefined : answer.scan;
      if (this.#isClosed) this.close();
      return answer;
    });
  }

  close(): void {
    const scan = this.#scan;
    this.#isClosed = true;
    this.#scan = undefined;
    // If this call fails, the view is gone already, or expires.
    if (scan !== undefined)
      this.#parts.channel.ask(['close', scan], DEFAULT_MS).catch(() => undefined);
  }
}

function aborted(cause: unknown): CoxswainError {
  const details = { retryable: true, cause };
  return new CoxswainError('ERR_ABORTED', 'scan: the signal was aborted', details);
}

// Counts and times the calls of one of the host's machines on this member.
import type { Clock } from '../../../contracts/index.ts';
import type { CallStats } from '../../../monitor/internal.ts';
import { errorIn, kindOfReply, type MachineReply, RETURNED, refusalIn } from '../../index.ts';

type CountedKind = CallStats['kind'];

interface CallCount {
  calls: number;
  errors: number;
  totalMs: number;
  longestMs: number;
  lastError: { readonly name: string; readonly message: string; readonly atMs: number } | undefined;
  lastBug: { readonly name: string; readonly atMs: number } | undefined;
}

/** JavaScript throws these for a mistake in the code. Other errors usually refuse a call. */
const BUGS: readonly string[] = ['TypeError', 'ReferenceError'];

export class CallCounts {
  readonly #clock: Pick<Clock, 'now'>;
  readonly #counts: Readonly<Record<CountedKind, Map<string, CallCount>>> = {
    command: new Map(),
    query: new Map(),
    timer: new Map(),
    message: new Map(),
  };

  constructor(clock: Pick<Clock, 'now'>) {
    this.#clock = clock;
  }

  /** Counts only functions that have run, so a client cannot add names. */
  add(kind: CountedKind, name: string, reply: MachineReply): void {
    const hasReturned = kindOfReply(reply) === RETURNED;
    const refusal = hasReturned ? undefined : refusalIn(reply);
    if (refusal !== undefined && refusal.reason !== 'result') return;
    const count = this.#countOf(kind, name);
    count.calls++;
    if (hasReturned) return;
    const error = errorIn(reply) ?? (refusal && { ...refusal, name: 'ERR_COMMAND_ENCODING' });
    if (error === undefined) return;
    count.errors++;
    count.lastError = { name: error.name, message: error.message, atMs: this.#clock.now() };
    if (BUGS.includes(error.name)) count.lastBug = count.lastError;
  }

  /** Only the leader runs the steps of a transactional machine, though all members count them. */
  addTime(kind: CountedKind, name: string, tookMs: number): void {
    const count = this.#countOf(kind, name);
    count.totalMs += tookMs;
    if (tookMs > count.longestMs) count.longestMs = tookMs;
  }

  read(): readonly CallStats[] {
    const nowMs = this.#clock.now();
    return (['command', 'query', 'timer', 'message'] as const).flatMap((kind) =>
      [...this.#counts[kind]]
        .sort(([one], [other]) => (one < other ? -1 : 1))
        .map(([name, { lastBug: bug, lastError: last, ...numbers }]) => {
          const lastError = last && {
            name: last.name,
            message: last.message,
            ageMs: nowMs - last.atMs,
          };
          const lastBug = bug && { name: bug.name, ageMs: nowMs - bug.atMs };
          return { kind, name, ...numbers, lastError, lastBug };
        }),
    );
  }

  #countOf(kind: CountedKind, name: string): CallCount {
    let count = this.#counts[kind].get(name);
    if (count === undefined) {
      count = {
        calls: 0,
        errors: 0,
        totalMs: 0,
        longestMs: 0,
        lastError: undefined,
        lastBug: undefined,
      };
      this.#counts[kind].set(name, count);
    }
    return count;
  }
}

// Counts the calls of one of the host's machines on this member, for the inspector and metrics.
import type { Clock } from '../../../contracts/index.ts';
import {
  errorIn,
  kindOfReply,
  type MachineReply,
  RETURNED,
  refusalIn,
} from '../../../machines/defined/index.ts';
import type { CallStats } from '../../../monitor/internal.ts';

type CountedKind = CallStats['kind'];

interface CallCount {
  calls: number;
  errors: number;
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
    let count = this.#counts[kind].get(name);
    if (count === undefined) {
      count = { calls: 0, errors: 0, lastError: undefined, lastBug: undefined };
      this.#counts[kind].set(name, count);
    }
    count.calls++;
    if (hasReturned) return;
    const error = errorIn(reply) ?? (refusal && { ...refusal, name: 'ERR_COMMAND_ENCODING' });
    if (error === undefined) return;
    count.errors++;
    count.lastError = { name: error.name, message: error.message, atMs: this.#clock.now() };
    if (BUGS.includes(error.name)) count.lastBug = count.lastError;
  }

  read(): readonly CallStats[] {
    const nowMs = this.#clock.now();
    return (['command', 'query', 'timer', 'message'] as const).flatMap((kind) =>
      [...this.#counts[kind]]
        .sort(([one], [other]) => (one < other ? -1 : 1))
        .map(([name, { calls, errors, lastBug: bug, lastError: last }]) => {
          const lastError = last && {
            name: last.name,
            message: last.message,
            ageMs: nowMs - last.atMs,
          };
          const lastBug = bug && { name: bug.name, ageMs: nowMs - bug.atMs };
          return { kind, name, calls, errors, lastError, lastBug };
        }),
    );
  }
}

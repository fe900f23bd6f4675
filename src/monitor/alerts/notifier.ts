// Calls `notify` of the host: one call at a time for each alert, however slow it is. What has
// changed meanwhile is told next, and what is no longer true is not told at all. The outage that
// raises an alert often cuts the way to the pager too, so a notice is retried while it is true.
import type { Clock, Logger } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { type HostMistakes, pause, withDeadline } from '../../host/index.ts';
import type { Alert } from './rule-watch.ts';

export type Notify = (alert: Alert, signal: AbortSignal) => void | Promise<void>;

interface Line {
  /** Whether the last notice was that the alert fires, and may have arrived. */
  isTold: boolean;
  next: Alert | undefined;
  isRunning: boolean;
  /** Ends the pause before the next try. */
  wake: (() => void) | undefined;
}

type Outcome = 'told' | 'failed' | 'unknown';

interface Delivery {
  readonly alert: Alert;
  outcome: Outcome;
  error: unknown;
}

const LIMIT_MS = 10_000;
/** The waits between the tries that every notice gets. */
const WAITS_MS = [1000, 5000, 30_000, 120_000] as const;
/** The wait between further tries. */
const RETRY_MS = 60_000;
/** That an alert has ended stays true for ever, so there is a last try for that: after a day. */
const MAX_RESOLVED_MS = 86_400_000;

export class Notifier {
  readonly #notify: Notify;
  readonly #clock: Clock;
  readonly #background: Clock;
  readonly #logger: Logger;
  readonly #mistakes: HostMistakes;
  readonly #closing = new AbortController();
  readonly #lines = new Map<string, Line>();
  readonly #running = new Set<Promise<void>>();
  #failures = 0;

  /** `background` is for the waits between two tries, which need not keep the process alive. */
  constructor(
    notify: Notify,
    clock: Clock,
    background: Clock,
    logger: Logger,
    mistakes: HostMistakes,
  ) {
    this.#notify = notify;
    this.#clock = clock;
    this.#background = background;
    this.#logger = logger;
    this.#mistakes = mistakes;
  }

  /** The number of notices that have failed five times, or on closing. */
  get failures(): number {
    return this.#failures;
  }

  /** Returns at once. */
  tell(alert: Alert): void {
    const key = JSON.stringify([alert.rule.name, alert.of]);
    const line = this.#lines.get(key) ?? createLine();
    this.#lines.set(key, line);
    line.next = alert;
    line.wake?.();
    if (line.isRunning) return;
    const running = this.#run(key, line).finally(() => this.#running.delete(running));
    this.#running.add(running);
  }

  /** Everything that waits gets one more try. */
  async close(): Promise<void> {
    this.#closing.abort();
    for (const { wake } of this.#lines.values()) wake?.();
    await Promise.all(this.#running);
  }

  async #run(key: string, line: Line): Promise<void> {
    line.isRunning = true;
    while (line.next !== undefined) {
      const alert = line.next;
      line.next = undefined;
      const isEnd = alert.resolvedAt !== undefined;
      // It has ended before anybody heard of it, or fires again before anybody heard that it ended.
      if (isEnd !== line.isTold) continue;
      const outcome = await this.#deliver(alert, line);
      // An end that was given up must not keep the next alert from being told.
      line.isTold = !isEnd && outcome !== 'failed';
    }
    line.isRunning = false;
    if (!line.isTold) this.#lines.delete(key);
  }

  async #deliver(alert: Alert, line: Line): Promise<Outcome> {
    const { signal } = this.#closing;
    const delivery: Delivery = { alert, outcome: 'failed', error: undefined };
    for (const waitMs of [0, ...WAITS_MS]) {
      if (waitMs > 0) await pause(this.#background, waitMs, signal);
      if (await this.#try(delivery)) return 'told';
      if (signal.aborted) break;
    }
    this.#failures++;
    const message = 'notify keeps failing, so nobody was told of an alert';
    this.#mistakes.tell(message, delivery.error, { rule: alert.rule.name });
    const lastMs = alert.resolvedAt === undefined ? Infinity : this.#clock.now() + MAX_RESOLVED_MS;
    const isTrue = () => line.next === undefined && this.#clock.now() < lastMs;
    while (isTrue() && !signal.aborted) {
      const woken = new AbortController();
      line.wake = () => woken.abort();
      await pause(this.#background, RETRY_MS, woken.signal);
      if (isTrue() && (await this.#try(delivery))) return 'told';
    }
    return delivery.outcome;
  }

  /** Calls `notify` once. Returns true if that has succeeded. */
  async #try(delivery: Delivery): Promise<boolean> {
    const { alert } = delivery;
    try {
      const call = { clock: this.#clock, ms: LIMIT_MS, late };
      await withDeadline(call, (signal) => this.#notify(alert, signal));
      return true;
    } catch (error) {
      // A call that took too long may have had its effect.
      if ((error as Partial<CoxswainError>)?.code === 'ERR_TIMEOUT') delivery.outcome = 'unknown';
      delivery.error = error;
      const about = { rule: alert.rule.name, of: alert.of, err: error };
      this.#logger.warn(about, 'notify failed for an alert');
      return false;
    }
  }
}

function createLine(): Line {
  return { isTold: false, next: undefined, isRunning: false, wake: undefined };
}

function late(): CoxswainError {
  return new CoxswainError('ERR_TIMEOUT', `notify took longer than ${LIMIT_MS} ms`);
}

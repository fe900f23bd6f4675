// Calls `notify` of the host: one call at a time for each alert, however slow it is. What has
// changed meanwhile is told next, and what is no longer true is not told at all.
import type { Clock, Logger } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { pause, withDeadline } from '../../host/index.ts';
import type { Alert } from './rule-watch.ts';

export type Notify = (alert: Alert, signal: AbortSignal) => void | Promise<void>;

interface Line {
  /** Whether the last notice was that the alert fires, and may have arrived. */
  isTold: boolean;
  next: Alert | undefined;
  isRunning: boolean;
  /** Each line has its own: Node.js warns of a leak when over ten waits share a signal. */
  readonly closing: AbortController;
}

type Outcome = 'told' | 'failed' | 'unknown';

const LIMIT_MS = 10_000;
/** The waits between two tries. A pager may be away for some minutes. */
const WAITS_MS = [1000, 5000, 30_000, 120_000] as const;

export class Notifier {
  readonly #notify: Notify;
  readonly #clock: Clock;
  readonly #background: Clock;
  readonly #logger: Logger;
  readonly #lines = new Map<string, Line>();
  readonly #running = new Set<Promise<void>>();
  #failures = 0;
  #isClosed = false;

  /** `background` is for the waits between two tries, which need not keep the process alive. */
  constructor(notify: Notify, clock: Clock, background: Clock, logger: Logger) {
    this.#notify = notify;
    this.#clock = clock;
    this.#background = background;
    this.#logger = logger;
  }

  /** The number of notices that were given up. */
  get failures(): number {
    return this.#failures;
  }

  /** Returns at once. */
  tell(alert: Alert): void {
    const key = JSON.stringify([alert.rule.name, alert.of]);
    const line = this.#lines.get(key) ?? createLine();
    this.#lines.set(key, line);
    line.next = alert;
    if (line.isRunning) return;
    const running = this.#run(key, line).finally(() => this.#running.delete(running));
    this.#running.add(running);
  }

  /** Everything that waits gets one more try. */
  async close(): Promise<void> {
    this.#isClosed = true;
    for (const { closing } of this.#lines.values()) closing.abort();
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

  /** A call that took too long may have had its effect. */
  async #deliver(alert: Alert, line: Line): Promise<Outcome> {
    const about = { rule: alert.rule.name, of: alert.of };
    let outcome: Outcome = 'failed';
    for (const waitMs of [0, ...WAITS_MS]) {
      if (waitMs > 0) await pause(this.#background, waitMs, line.closing.signal);
      try {
        const call = { clock: this.#clock, ms: LIMIT_MS, late };
        await withDeadline(call, (signal) => this.#notify(alert, signal));
        return 'told';
      } catch (error) {
        if ((error as Partial<CoxswainError>)?.code === 'ERR_TIMEOUT') outcome = 'unknown';
        this.#logger.warn({ ...about, err: error }, 'notify failed for an alert');
      }
      if (this.#isClosed) break;
    }
    this.#failures++;
    this.#logger.error(about, 'nobody could be told of an alert; it is not tried again');
    return outcome;
  }
}

function createLine(): Line {
  return { isTold: false, next: undefined, isRunning: false, closing: new AbortController() };
}

function late(): CoxswainError {
  return new CoxswainError('ERR_TIMEOUT', `notify took longer than ${LIMIT_MS} ms`);
}

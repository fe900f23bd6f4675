// Delivers notifications to the host's `notify`, one call at a time for each alert. Changes during
// a slow call are coalesced, and outdated notifications are dropped. The outage that raises an
// alert often makes the pager unreachable too, so a notification is retried while it is current.
import type { Clock, Logger } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { type HostMistakes, pause, withDeadline } from '../../host/index.ts';
import type { Alert } from './rule-watch.ts';

/** Delivers the notification that an alert has fired or resolved, for example to a pager. */
export type Notify = (alert: Alert, signal: AbortSignal) => void | Promise<void>;

interface AlertChannel {
  /** Whether the last notification said that the alert fires, and may have arrived. */
  isNotified: boolean;
  next: Alert | undefined;
  isRunning: boolean;
  /** Ends the pause before the next attempt. */
  wake: (() => void) | undefined;
}

type DeliveryOutcome = 'delivered' | 'failed' | 'unknown';

interface NotificationDelivery {
  readonly alert: Alert;
  outcome: DeliveryOutcome;
  error: unknown;
}

const TIMEOUT_MS = 10_000;
/** The backoff between the attempts that every notification gets. */
const BACKOFF_MS = [1000, 5000, 30_000, 120_000] as const;
/** The interval between further attempts. */
const RETRY_MS = 60_000;
/** A resolution never becomes outdated, so its retries stop after a day. */
const MAX_RESOLVED_MS = 86_400_000;

export class Notifier {
  readonly #notify: Notify;
  readonly #clock: Clock;
  readonly #background: Clock;
  readonly #logger: Logger;
  readonly #mistakes: HostMistakes;
  readonly #closing = new AbortController();
  readonly #channels = new Map<string, AlertChannel>();
  readonly #running = new Set<Promise<void>>();
  #failures = 0;

  /** `background` times the backoff, which need not keep the process alive. */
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

  /** The number of notifications that have failed five times, or at closing. */
  get failures(): number {
    return this.#failures;
  }

  /** Queues a notification, and returns at once. */
  enqueue(alert: Alert): void {
    const key = JSON.stringify([alert.rule.name, alert.of]);
    const channel = this.#channels.get(key) ?? createChannel();
    this.#channels.set(key, channel);
    channel.next = alert;
    channel.wake?.();
    if (channel.isRunning) return;
    const running = this.#run(key, channel).finally(() => this.#running.delete(running));
    this.#running.add(running);
  }

  /** Gives each pending notification one more attempt. */
  async close(): Promise<void> {
    this.#closing.abort();
    for (const { wake } of this.#channels.values()) wake?.();
    await Promise.all(this.#running);
  }

  async #run(key: string, channel: AlertChannel): Promise<void> {
    channel.isRunning = true;
    while (channel.next !== undefined) {
      const alert = channel.next;
      channel.next = undefined;
      const isResolved = alert.resolvedAt !== undefined;
      // Skip a change that cancels out an earlier one that was never delivered.
      if (isResolved !== channel.isNotified) continue;
      const outcome = await this.#deliver(alert, channel);
      // An undelivered resolution must not suppress the next notification for this alert.
      channel.isNotified = !isResolved && outcome !== 'failed';
    }
    channel.isRunning = false;
    if (!channel.isNotified) this.#channels.delete(key);
  }

  async #deliver(alert: Alert, channel: AlertChannel): Promise<DeliveryOutcome> {
    const { signal } = this.#closing;
    const delivery: NotificationDelivery = { alert, outcome: 'failed', error: undefined };
    for (const waitMs of [0, ...BACKOFF_MS]) {
      if (waitMs > 0) await pause(this.#background, waitMs, signal);
      if (await this.#try(delivery)) return 'delivered';
      if (signal.aborted) break;
    }
    this.#failures++;
    const message = 'notify keeps failing, so an alert was not delivered';
    this.#mistakes.tell(message, delivery.error, { rule: alert.rule.name });
    const lastMs = alert.resolvedAt === undefined ? Infinity : this.#clock.now() + MAX_RESOLVED_MS;
    const isCurrent = () => channel.next === undefined && this.#clock.now() < lastMs;
    while (isCurrent() && !signal.aborted) {
      const woken = new AbortController();
      channel.wake = () => woken.abort();
      await pause(this.#background, RETRY_MS, woken.signal);
      if (isCurrent() && (await this.#try(delivery))) return 'delivered';
    }
    return delivery.outcome;
  }

  /** Calls `notify` once. Returns true if that has succeeded. */
  async #try(delivery: NotificationDelivery): Promise<boolean> {
    const { alert } = delivery;
    try {
      const call = { clock: this.#clock, ms: TIMEOUT_MS, late };
      await withDeadline(call, (signal) => this.#notify(alert, signal));
      return true;
    } catch (error) {
      // A call that timed out may still have been delivered.
      if ((error as Partial<CoxswainError>)?.code === 'ERR_TIMEOUT') delivery.outcome = 'unknown';
      delivery.error = error;
      const about = { rule: alert.rule.name, of: alert.of, err: error };
      this.#logger.warn(about, 'notify failed for an alert');
      return false;
    }
  }
}

function createChannel(): AlertChannel {
  return { isNotified: false, next: undefined, isRunning: false, wake: undefined };
}

function late(): CoxswainError {
  return new CoxswainError('ERR_TIMEOUT', `notify took longer than ${TIMEOUT_MS} ms`);
}

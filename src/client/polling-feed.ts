// Brings changes and grants to the client, with one long poll for all its watches and claims.
//
// A watcher calls `changeAfter` with its position and then, if there is no change, `onChange`. The
// first call thus tells the feed from which revision the second one waits.
import { randomUUID } from 'node:crypto';
import type { Cancel } from '../contracts/index.ts';
import { CoxswainError } from '../errors.ts';
import { randomOf } from '../host/index.ts';
import {
  encodeValue,
  MAX_POLL_ITEMS,
  POLL,
  type PollAnswer,
  type PollItem,
  RETURNED,
} from '../http/protocol/index.ts';
import type { ClosingListener, GrantWake, Transaction, Wake, WatchedNames } from '../kv/index.ts';
import { ClosingListeners, GrantWaiters } from '../kv/internal.ts';
import { retryDelayMs } from '../lib/retry-delay.ts';
import { errorIn, replyIn } from './call-batcher.ts';
import { type ChangeWindow, ChangeWindows, idOf } from './change-windows.ts';
import { type ClusterLink, isMemberFault, type LinkExchange } from './cluster-link.ts';
import { RefusalCount } from './refusal-count.ts';

export const POLL_MS = 4000;
/** An idle client asks for the revision this often, because a new watch begins there. */
const HEARTBEAT_MS = 3000;
/** A member ends a poll when it gets the next one. Behind a load balancer, another member may. */
export const MAX_OPEN_POLLS = 4;
const CONFIRM_EVERY_MS = 100;

interface OpenPoll {
  readonly exchange: LinkExchange;
  /** The windows that it asks about, each with the revision that it had reached. */
  readonly windows: ReadonlyMap<ChangeWindow, number>;
  readonly leases: ReadonlySet<number>;
}

export class PollingFeed {
  isEnded = false;
  readonly #link: ClusterLink;
  readonly #id = randomUUID();
  readonly #windows = new ChangeWindows();
  readonly #grants = new GrantWaiters();
  readonly #closing = new ClosingListeners();
  readonly #polls = new Set<OpenPoll>();
  /** The names whose watchers were busy at a reset. Their next call fails. */
  readonly #void = new Set<string>();
  #latest: OpenPoll | undefined;
  #asked: { readonly watched: WatchedNames; readonly position: number } | undefined;
  #confirmDueMs = 0;
  #isScheduled = false;
  #failures = 0;
  readonly #refusals = new RefusalCount();
  #cancelPause: Cancel | undefined;
  #cancelHeartbeat: Cancel;

  constructor(link: ClusterLink) {
    this.#link = link;
    this.#cancelHeartbeat = this.#link.backgroundClock.after(HEARTBEAT_MS, () => this.#heartbeat());
  }

  get revision(): number {
    return this.#link.revision;
  }

  get birth(): string | undefined {
    return this.#link.birth;
  }

  changeAfter(position: number, watched: WatchedNames): Transaction | undefined {
    if (this.#void.size > 0 && this.#void.delete(idOf(watched))) throw restored();
    this.#asked = { watched, position };
    return this.#windows.find(watched, position)?.changeAfter(position);
  }

  onChange(watched: WatchedNames, wake: Wake): Cancel {
    const position = this.#asked?.watched === watched ? this.#asked.position : this.revision;
    this.#asked = undefined;
    const found = this.#windows.find(watched, position);
    if (this.isEnded || found?.changeAfter(position) !== undefined) {
      wake(position, this.isEnded ? { fault: undefined } : undefined);
      return () => undefined;
    }
    const window = found ?? this.#windows.add(watched, position);
    window.waiters.set(wake, position);
    if (this.#latest?.windows.get(window) !== window.to) this.#schedule();
    return () => void window.waiters.delete(wake);
  }

  confirm(position: number, watched: WatchedNames): number {
    const confirmed = this.#windows.find(watched, position)?.to ?? position;
    // A new poll makes the member answer the waiting one, with its present revision.
    if (confirmed < this.revision && this.#link.clock.now() >= this.#confirmDueMs) {
      this.#confirmDueMs = this.#link.clock.now() + CONFIRM_EVERY_MS;
      this.#schedule();
    }
    return confirmed;
  }

  onGrant(lease: number, wake: GrantWake): Cancel {
    const cancel = this.#grants.wait(lease, wake);
    if (this.#latest?.leases.has(lease) !== true) this.#schedule();
    return cancel;
  }

  onClosing(listener: ClosingListener): Cancel {
    return this.#closing.add(listener);
  }

  /** Polls again, because the client has turned to another member. */
  moved(): void {
    this.#latest = undefined;
    this.#schedule();
  }

  /** Fails all watches, because their positions mean nothing in the new history. */
  reset(): void {
    for (const window of this.#windows.all()) {
      if (window.waiters.size === 0) this.#void.add(idOf(window.watched));
      this.#fail(window, restored());
    }
  }

  /** Tells the holders of locks. Resolves when they have released them. */
  beginClosing(): Promise<void> | undefined {
    return this.#closing.close();
  }

  end(): void {
    this.isEnded = true;
    this.#cancelHeartbeat();
    this.#cancelPause?.();
    for (const window of this.#windows.all()) window.end({ fault: undefined });
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#link.clock.soon(() => {
      this.#isScheduled = false;
      if (this.#cancelPause === undefined) this.#poll();
    });
  }

  #poll(): void {
    if (this.isEnded) return;
    const leases = this.#grants.leases.slice(0, MAX_POLL_ITEMS);
    const awaited = this.#windows.all().filter(({ waiters }) => waiters.size > 0);
    for (const window of awaited.splice(MAX_POLL_ITEMS - leases.length)) {
      const message = `a client can wait for at most ${MAX_POLL_ITEMS} names; watch a prefix`;
      this.#fail(window, new CoxswainError('ERR_QUEUE_FULL', message, { retryable: true }));
    }
    if (awaited.length + leases.length === 0) return;
    const watches = awaited.map(({ to, watched }): PollItem => {
      // No key has half a surrogate pair, and MessagePack cannot hold one.
      return [watched.name.replace(/\p{Surrogate}/gu, '\ufffd'), watched.isPrefix, to];
    });
    const calls = [[POLL, 0, encodeValue([this.#id, watches, leases])] as const];
    const exchange = this.#link.send({ waitMs: POLL_MS, session: 0, floor: 0, calls });
    const windows = new Map(awaited.map((window) => [window, window.to]));
    const poll: OpenPoll = { exchange, windows, leases: new Set(leases) };
    this.#latest = poll;
    const [oldest] = this.#polls.add(poll);
    if (oldest !== undefined && this.#polls.size > MAX_OPEN_POLLS) {
      this.#polls.delete(oldest);
      oldest.exchange.abort();
    }
    exchange.replies
      .then(([body]) => this.#answered(poll, body as Uint8Array))
      .catch((error: CoxswainError) => this.#failed(poll, error))
      .finally(() => this.#polls.delete(poll));
  }

  #answered(poll: OpenPoll, body: Uint8Array): void {
    const [kind, value] = replyIn(body);
    if (kind !== RETURNED) throw this.#link.renewToken(errorIn(value), poll.exchange.token);
    const [watches, leases] = value as PollAnswer;
    this.#confirmDueMs = 0;
    for (const [at, [window, after]] of [...poll.windows].entries()) {
      // Another poll has answered for this window in the meantime.
      if (window.to !== after) continue;
      const [outcome, news] = watches[at] ?? [];
      if (outcome === RETURNED) window.extend(...(news as [number, Transaction[]]));
      else this.#fail(window, errorIn(news));
    }
    let isRefused = false;
    for (const [at, lease] of [...poll.leases].entries()) {
      const [outcome, token] = leases[at] ?? [];
      if (outcome !== RETURNED) isRefused = true;
      else if (token !== 0) this.#grants.notify(lease, token as number);
    }
    if (poll !== this.#latest) return this.#refusals.reset();
    this.#latest = undefined;
    // A claim whose token has lost its rights waits until its lease ends.
    if (isRefused) return this.#pause();
    this.#failures = 0;
    this.#refusals.reset();
    this.#schedule();
  }

  #failed(poll: OpenPoll, error: CoxswainError): void {
    if (poll !== this.#latest || this.isEnded) return;
    this.#latest = undefined;
    const isTransient =
      (error.retryable && error.code !== 'ERR_QUEUE_FULL') || isMemberFault(error);
    const isTelling = !isTransient && !mayHoldPoll(this.#link, this.#polls.size - 1);
    if (isTelling && this.#refusals.add(error, this.#link)) {
      this.#refusals.reset();
      for (const window of poll.windows.keys()) this.#fail(window, error);
    }
    this.#pause();
    this.#link.avoid(poll.exchange.endpoint);
  }

  #pause(): void {
    const delayMs = retryDelayMs(
      ++this.#failures,
      this.#link.retryDelays,
      randomOf(this.#link.clock),
    );
    this.#cancelPause ??= this.#link.clock.after(delayMs, () => {
      this.#cancelPause = undefined;
      this.#poll();
    });
  }

  #fail(window: ChangeWindow, fault: CoxswainError): void {
    this.#windows.remove(window);
    window.end({ fault });
  }

  #heartbeat(): void {
    this.#cancelHeartbeat = this.#link.backgroundClock.after(HEARTBEAT_MS, () => this.#heartbeat());
    this.#windows.sweep();
    const isIdle = this.#link.clock.now() - this.#link.contactMs > HEARTBEAT_MS / 2;
    if (isIdle && this.#latest === undefined) this.#link.greet().catch(() => undefined);
  }
}

/**
 * True if a member may be holding an earlier poll, and so knows the token that another member has
 * refused. Unlike a member that hangs, such a member answers at least once in `POLL_MS`.
 */
export function mayHoldPoll({ clock, contactMs }: ClusterLink, earlierPolls: number): boolean {
  return earlierPolls > 0 && clock.now() - contactMs < 2 * POLL_MS;
}

function restored(): CoxswainError {
  const message = 'the cluster was restored from a backup, or was recreated: read the keys again';
  return new CoxswainError('ERR_COMPACTED', message, { outcome: 'not-applied' });
}

// Brings changes and grants to the client, with one long poll for all its watches and claims.
//
// A watcher calls `changeAfter` with its position and then, if there is no change, `onChange`. The
// first call thus tells the feed from which revision the second one waits.
import type { Cancel } from '../contracts/index.ts';
import { CoxswainError } from '../errors.ts';
import {
  MAX_POLL_ITEMS,
  POLL,
  type PollAnswer,
  type PollItem,
  RETURNED,
} from '../http/protocol/index.ts';
import type { ClosingListener, GrantWake, Transaction, Wake, WatchedNames } from '../kv/index.ts';
import { ClosingListeners, GrantWaiters } from '../kv/internal.ts';
import { errorIn } from './call-batcher.ts';
import { type ChangeWindow, ChangeWindows, idOf } from './change-windows.ts';
import type { ClusterLink } from './cluster-link.ts';
import { type Poll, PollLoop } from './poll-loop.ts';

/** An idle client asks for the revision this often, because a new watch begins there. */
const HEARTBEAT_MS = 3000;
const CONFIRM_EVERY_MS = 100;

interface KeyPoll extends Poll {
  /** The windows that it asks about, each with the revision that it had reached. */
  readonly windows: ReadonlyMap<ChangeWindow, number>;
  readonly leases: ReadonlySet<number>;
}

export class PollingFeed {
  isEnded = false;
  readonly #link: ClusterLink;
  readonly #loop: PollLoop<KeyPoll>;
  readonly #windows = new ChangeWindows();
  readonly #grants = new GrantWaiters();
  readonly #closing = new ClosingListeners();
  /** The names whose watchers were busy at a reset. Their next call fails. */
  readonly #void = new Set<string>();
  #asked: { readonly watched: WatchedNames; readonly position: number } | undefined;
  #confirmDueMs = 0;
  #cancelHeartbeat: Cancel;

  constructor(link: ClusterLink) {
    this.#link = link;
    this.#loop = new PollLoop(link, () => this.#nextPoll());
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
    if (this.#loop.latest?.windows.get(window) !== window.to) this.#loop.request();
    return () => void window.waiters.delete(wake);
  }

  confirm(position: number, watched: WatchedNames): number {
    const confirmed = this.#windows.find(watched, position)?.to ?? position;
    // A new poll makes the member answer the waiting one, with its present revision.
    if (confirmed < this.revision && this.#link.clock.now() >= this.#confirmDueMs) {
      this.#confirmDueMs = this.#link.clock.now() + CONFIRM_EVERY_MS;
      this.#loop.request();
    }
    return confirmed;
  }

  onGrant(lease: number, wake: GrantWake): Cancel {
    const cancel = this.#grants.wait(lease, wake);
    if (this.#loop.latest?.leases.has(lease) !== true) this.#loop.request();
    return cancel;
  }

  onClosing(listener: ClosingListener): Cancel {
    return this.#closing.add(listener);
  }

  /** Polls again, because the client has turned to another member. */
  moved(): void {
    this.#loop.latest = undefined;
    this.#loop.request();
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
    this.#loop.end();
    for (const window of this.#windows.all()) window.end({ fault: undefined });
  }

  #nextPoll(): KeyPoll | undefined {
    const leases = this.#grants.leases.slice(0, MAX_POLL_ITEMS);
    const awaited = this.#windows.all().filter(({ waiters }) => waiters.size > 0);
    for (const window of awaited.splice(MAX_POLL_ITEMS - leases.length)) {
      const message = `a client can wait for at most ${MAX_POLL_ITEMS} names; watch a prefix`;
      this.#fail(window, new CoxswainError('ERR_QUEUE_FULL', message, { retryable: true }));
    }
    if (awaited.length + leases.length === 0) return undefined;
    const watches = awaited.map(({ to, watched }): PollItem => {
      // No key has half a surrogate pair, and MessagePack cannot hold one.
      return [watched.name.replace(/\p{Surrogate}/gu, '\ufffd'), watched.isPrefix, to];
    });
    const poll: KeyPoll = {
      kind: POLL,
      question: [watches, leases],
      windows: new Map(awaited.map((window) => [window, window.to])),
      leases: new Set(leases),
      answered: (answer) => this.#answered(poll, answer as PollAnswer),
      refused: (error) => {
        for (const window of awaited) this.#fail(window, error);
      },
    };
    return poll;
  }

  #answered(poll: KeyPoll, [watches, leases]: PollAnswer): 'back off' | undefined {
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
    // A claim whose token has lost its rights waits until its lease ends.
    return isRefused ? 'back off' : undefined;
  }

  #fail(window: ChangeWindow, fault: CoxswainError): void {
    this.#windows.remove(window);
    window.end({ fault });
  }

  #heartbeat(): void {
    this.#cancelHeartbeat = this.#link.backgroundClock.after(HEARTBEAT_MS, () => this.#heartbeat());
    this.#windows.sweep();
    const isIdle = this.#link.clock.now() - this.#link.contactMs > HEARTBEAT_MS / 2;
    if (isIdle && this.#loop.latest === undefined) this.#link.greet().catch(() => undefined);
  }
}

function restored(): CoxswainError {
  const message = 'the cluster was restored from a backup, or was recreated: read the keys again';
  return new CoxswainError('ERR_COMPACTED', message, { outcome: 'not-applied' });
}

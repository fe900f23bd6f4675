// Looks up names for connections that have a time limit.
//
// The problem: a lookup cannot be cancelled. If it outlasts its attempt, the answer is thrown away,
// and the next attempt adds another lookup to the queue that the whole process shares.
//
// The obvious answer is a cache. But a member that has moved would then be found later.
//
// The rule: attempts share the lookup that is under way for their name. An answer is kept only if
// it came too late for an attempt, and is used only while the next lookup is slow too.
import dns, { type LookupOptions } from 'node:dns';
import net, { type LookupFunction } from 'node:net';
import type { Clock } from '../contracts/index.ts';
import { backgroundClock } from './system-clock.ts';

type Answered = Parameters<LookupFunction>[2];

interface PendingLookup {
  readonly host: string;
  readonly waiting: Set<Answered>;
}

/** The time limit of a worker's first attempt. */
const LATE_MS = 2000;
const PATIENCE_MS = 500;
/** An address that is older may belong to somebody else. */
const KEPT_MS = 300_000;
/** Node.js gives up each address but the last after 250 ms, which a long round trip exceeds. */
const ADDRESS_MS = 500;

export class SharedLookups {
  readonly #resolve: LookupFunction;
  readonly #clock: Clock;
  readonly #pending = new Map<string, PendingLookup>();
  readonly #late = new Map<string, Parameters<Answered>>();

  constructor(resolve: LookupFunction, clock: Clock) {
    this.#resolve = resolve;
    this.#clock = clock;
  }

  readonly lookup: LookupFunction = (host, options, done) => {
    const key = [host, options.family, options.hints, options.all].join();
    const { waiting } = this.#pending.get(key) ?? this.#begin(key, host, options);
    const late = this.#late.get(key);
    waiting.add(done);
    if (late === undefined) return;
    this.#clock.after(PATIENCE_MS, () => {
      if (waiting.delete(done)) done(...late);
    });
  };

  /** True while an attempt has no address for this name. */
  isAwaited(host: string): boolean {
    return [...this.#pending.values()].some((each) => each.host === host && each.waiting.size > 0);
  }

  #begin(key: string, host: string, options: LookupOptions): PendingLookup {
    const lookup = { host, waiting: new Set<Answered>() };
    const begunMs = this.#clock.now();
    const settle: Answered = (...answer) => {
      const [error] = answer;
      this.#pending.delete(key);
      this.#late.delete(key);
      if (!error && this.#clock.now() - begunMs >= LATE_MS) this.#keep(key, answer);
      for (const done of lookup.waiting) if (lookup.waiting.delete(done)) done(...answer);
    };
    // An application may have replaced `dns.lookup` by a cache that answers at once.
    this.#resolve(host, options, (...answer) => queueMicrotask(() => settle(...answer)));
    this.#pending.set(key, lookup);
    return lookup;
  }

  #keep(key: string, answer: Parameters<Answered>): void {
    this.#late.set(key, answer);
    this.#clock.after(KEPT_MS, () => {
      if (this.#late.get(key) === answer) this.#late.delete(key);
    });
  }
}

const ofProcess = new SharedLookups((...given) => dns.lookup(...given), backgroundClock);

/** The options with which a socket or an agent finds its host. */
export function lookupOptions(): {
  readonly lookup: LookupFunction;
  readonly autoSelectFamilyAttemptTimeout: number;
} {
  // Not every runtime has this function.
  const usualMs = net.getDefaultAutoSelectFamilyAttemptTimeout?.() ?? 0;
  return {
    lookup: ofProcess.lookup,
    autoSelectFamilyAttemptTimeout: Math.max(usualMs, ADDRESS_MS),
  };
}

/** Goes at the end of the message of a failed attempt. */
export function lookupNote(host: string): string {
  return ofProcess.isAwaited(host) ? `, and the DNS lookup of ${host} has not ended` : '';
}

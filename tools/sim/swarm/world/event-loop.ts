// The clock of one process. On a `ManualClock` alone, user code takes no time. Here that code can
// block its process: the process's time jumps ahead, and its timers and frames wait until the rest
// of the world has caught up.
import type { Cancel, Clock, Transport } from '../../../../src/contracts/index.ts';
import type { SeededClock } from '../../../../src/host/index.ts';
import type { Random } from '../../../../src/testkit/simulator/plan/random.ts';

export class EventLoop implements Clock, SeededClock {
  /** Tells the member that bytes from another one are arriving. */
  arriving: ((from: string) => void) | undefined;
  readonly #trueClock: Clock;
  readonly #offsetMs: () => number;
  readonly #random: Random;
  #blockedUntilMs = 0;
  #hasEnded = false;

  /** `offsetMs` returns how far the host's wall clock is ahead. */
  constructor(trueClock: Clock, offsetMs: () => number, random: Random) {
    this.#trueClock = trueClock;
    this.#offsetMs = offsetMs;
    this.#random = random;
  }

  /** How much longer the process is blocked. */
  get blockedMs(): number {
    return this.now() - this.#trueClock.now();
  }

  now(): number {
    return Math.max(this.#trueClock.now(), this.#blockedUntilMs);
  }

  wallMs(): number {
    return Math.floor(this.#trueClock.wallMs() + this.blockedMs + this.#offsetMs());
  }

  random(): number {
    return this.#random.unit();
  }

  after(delayMs: number, callback: () => void): Cancel {
    let isCancelled = false;
    const cancel = this.#trueClock.after(this.blockedMs + delayMs, () =>
      this.whenFree(() => isCancelled || callback()),
    );
    return () => {
      isCancelled = true;
      cancel();
    };
  }

  soon(callback: () => void): void {
    this.#trueClock.soon(() => this.whenFree(callback));
  }

  block(ms: number): void {
    this.#blockedUntilMs = this.now() + ms;
  }

  /** No callback runs any more. */
  end(): void {
    this.#hasEnded = true;
  }

  whenFree(callback: () => unknown): void {
    if (this.#hasEnded) return;
    if (this.blockedMs === 0) callback();
    else this.#trueClock.after(this.blockedMs, () => this.whenFree(callback));
  }

  /** Returns a transport that neither sends nor receives while the process is blocked. */
  gate(transport: Transport): Transport {
    return {
      supports: transport.supports,
      open: async (self, receive, _gone, arriving) => {
        // The promises of a process that has ended may still run, and must reach nobody.
        if (this.#hasEnded) return;
        this.arriving = (from) => this.whenFree(() => arriving?.(from));
        const take: typeof receive = (from, frame) => this.whenFree(() => receive(from, frame));
        await transport.open(self, take, undefined, this.arriving);
      },
      send: (to, parts, lane) => {
        if (this.blockedMs === 0) return transport.send(to, parts, lane);
        this.whenFree(() => transport.send(to, parts, lane));
        return true;
      },
      setPeers: (peers) => transport.setPeers(peers),
      reachability: () => transport.reachability?.() ?? [],
      close: () => transport.close(),
    };
  }
}

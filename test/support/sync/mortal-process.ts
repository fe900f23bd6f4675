// A simulated process within a test. It can stall for a while, and crash: its timers, messages and
// calls then never complete.
import type { Clock, Transport } from 'coxswain';

type State = 'running' | 'paused' | 'dead';

export class MortalProcess {
  readonly clock: Clock;
  /** Rejects when the process has ended. */
  readonly ended: Promise<never>;
  readonly #inner: Clock;
  #state: State = 'running';
  #held: (() => void)[] = [];
  #end: (reason: Error) => void = () => undefined;

  constructor(clock: Clock) {
    this.#inner = clock;
    this.clock = {
      now: () => clock.now(),
      wallMs: () => clock.wallMs(),
      after: (ms, callback) => {
        let isCancelled = false;
        const cancel = clock.after(ms, () => {
          this.#run(() => {
            if (!isCancelled) callback();
          });
        });
        return () => {
          isCancelled = true;
          cancel();
        };
      },
      soon: (callback) => clock.soon(() => this.#run(callback)),
    };
    this.ended = new Promise((_resolve, reject) => {
      this.#end = reject;
    });
    this.ended.catch(() => undefined);
  }

  get isPaused(): boolean {
    return this.#state === 'paused';
  }

  get isAlive(): boolean {
    return this.#state !== 'dead';
  }

  /** The same transport, while this process lives. */
  transport(inner: Transport): Transport {
    void this.ended.catch(() => inner.close());
    return {
      supports: inner.supports,
      open: (self, receive) => {
        return inner.open(self, (from, frame) => this.#run(() => receive(from, frame)));
      },
      setPeers: (peers) => inner.setPeers(peers),
      send: (to, parts, lane) => this.isAlive && inner.send(to, parts, lane),
      reachability: () => inner.reachability?.() ?? [],
      close: () => inner.close(),
    };
  }

  pause(): void {
    if (this.#state === 'running') this.#state = 'paused';
  }

  resume(): void {
    if (this.#state !== 'paused') return;
    this.#state = 'running';
    const held = this.#held;
    this.#held = [];
    for (const callback of held) this.#inner.soon(() => this.#run(callback));
  }

  kill(): void {
    this.#state = 'dead';
    this.#held = [];
    this.#end(new Error('the process has ended'));
  }

  #run(callback: () => void): void {
    if (this.#state === 'paused') this.#held.push(callback);
    else if (this.#state === 'running') callback();
  }
}

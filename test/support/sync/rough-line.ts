// A network between the sites of a SyncWorld that is slow, has a proxy, or leads to a member that
// hangs.
import { CoxswainError } from 'coxswain';
import type { SyncCarrier } from '../../../src/contracts/index.ts';
import { pause, withDeadline } from '../../../src/host/index.ts';
import type { SyncWorld } from './sync-world.ts';

export interface Passed {
  readonly address: string;
  readonly startMs: number;
  /** The bytes of the request and of its response. */
  bytes: number;
  outcome?: 'answered' | 'cut' | 'reset' | 'timeout';
}

export class RoughLine {
  readonly passed: Passed[] = [];
  /** Requests to these addresses never get a response. */
  readonly silent = new Set<string>();
  bytesPerSec = Number.POSITIVE_INFINITY;
  /** A proxy ends a request that has had no response for this long. */
  idleMs = Number.POSITIVE_INFINITY;
  /** Instead, a firewall silently drops the connection. */
  dropsIdle = false;
  /** A longer request or response is reset. */
  maxBytes = Number.POSITIVE_INFINITY;
  readonly #world: SyncWorld;

  constructor(world: SyncWorld) {
    this.#world = world;
  }

  count(outcome: Passed['outcome']): number {
    return this.passed.filter((each) => each.outcome === outcome).length;
  }

  /** The carrier of the member at `own`, whose requests use this network. */
  carrier(own: string): SyncCarrier {
    const { clock, lines } = this.#world;
    const inner = lines.carrier(`${own} (rough)`);
    const ask: SyncCarrier['ask'] = async (site, address, request, { signal, timeoutMs }) => {
      const passed: Passed = { address, startMs: clock.now(), bytes: 0 };
      this.passed.push(passed);
      const late = () => this.#fail(passed, 'timeout');
      return withDeadline({ clock, late, ms: timeoutMs, signal }, async (signal) => {
        if (this.silent.has(address)) await new Promise(() => undefined);
        await this.#carry(passed, request, signal);
        const sentMs = clock.now();
        const cut = () => this.#fail(passed, 'cut');
        const ms = this.dropsIdle ? undefined : this.idleMs;
        const answer = await withDeadline({ clock, late: cut, ms, signal }, (signal) =>
          inner.ask(site, address, request, { signal, timeoutMs }),
        );
        if (clock.now() - sentMs > this.idleMs) await new Promise(() => undefined);
        await this.#carry(passed, answer, signal);
        passed.outcome = 'answered';
        return answer;
      });
    };
    return {
      supports: inner.supports,
      open: (site, answer) => inner.open(site, answer),
      close: () => inner.close(),
      ask,
    };
  }

  async #carry(passed: Passed, { length }: Uint8Array, signal: AbortSignal): Promise<void> {
    passed.bytes += length;
    if (length > this.maxBytes) throw this.#fail(passed, 'reset');
    const ms = Math.floor((1000 * length) / this.bytesPerSec);
    if (ms > 0) await pause(this.#world.clock, ms, signal);
    signal.throwIfAborted();
  }

  #fail(passed: Passed, outcome: 'cut' | 'reset' | 'timeout'): CoxswainError {
    passed.outcome = outcome;
    const code = outcome === 'timeout' ? 'ERR_TIMEOUT' : 'ERR_TRANSPORT';
    return new CoxswainError(code, `${passed.address}: ${outcome}`, { retryable: true });
  }
}

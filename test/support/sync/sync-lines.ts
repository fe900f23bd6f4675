// Carries requests between the sites of a test, in this process. A test can watch the messages,
// change them, and disconnect members.
import { type Clock, CoxswainError } from 'coxswain';
import type { AskOptions, SyncAnswer, SyncCarrier } from '../../../src/contracts/index.ts';

/** A request or a response in flight. */
export interface Passing {
  /** The site that sends the request, and which of its members. */
  readonly from: string;
  readonly asker: string;
  /** The site that responds, and which of its members. */
  readonly to: string;
  readonly address: string;
  readonly bytes: Uint8Array;
}

type Change = (passing: Passing) => Uint8Array | Promise<Uint8Array>;

const unchanged: Change = ({ bytes }) => bytes;
const TRAVEL_MS = 1;

export class SyncLines {
  readonly clock: Clock;
  readonly asked: Passing[] = [];
  onRequest: Change = unchanged;
  onResponse: Change = unchanged;
  readonly #carriers = new Map<string, LineCarrier>();
  readonly #cut = new Set<string>();

  constructor(clock: Clock) {
    this.clock = clock;
  }

  /** The carrier of the member at `address`. A second one for the same address replaces it. */
  carrier(address: string): LineCarrier {
    const carrier = new LineCarrier(this, address);
    this.#carriers.set(address, carrier);
    return carrier;
  }

  /** Disconnects the member at `address` in both directions. */
  cut(address: string): void {
    this.#cut.add(address);
  }

  heal(): void {
    this.#cut.clear();
    [this.onRequest, this.onResponse] = [unchanged, unchanged];
  }

  /** Hands a request straight to the member at `address`, in the name of the site `from`. */
  async receiveAt(
    address: string,
    from: string,
    request: Uint8Array,
    signal: AbortSignal = new AbortController().signal,
  ): Promise<Uint8Array> {
    const there = this.#carriers.get(address);
    if (there === undefined) throw new Error(`nobody is at ${address}`);
    return there.receive(from, request, signal);
  }

  async carry(from: LineCarrier, passing: Passing, signal: AbortSignal): Promise<Uint8Array> {
    const { address } = passing;
    await this.#travel(signal);
    const there = this.#carriers.get(address);
    if (this.#cut.has(from.address) || this.#cut.has(address) || there === undefined) {
      throw new CoxswainError('ERR_TRANSPORT', `${address} is out of reach`, { retryable: true });
    }
    const request = await this.onRequest(passing);
    const bytes = await there.receive(passing.from, Uint8Array.from(request), signal);
    await this.#travel(signal);
    return Uint8Array.from(await this.onResponse({ ...passing, bytes }));
  }

  async #travel(signal: AbortSignal): Promise<void> {
    if (signal.aborted) return;
    await new Promise<void>((resolve) => {
      const end = () => {
        cancel();
        resolve();
      };
      const cancel = this.clock.after(TRAVEL_MS, end);
      signal.addEventListener('abort', end, { once: true });
    });
  }
}

export class LineCarrier implements SyncCarrier {
  readonly supports = { maxMessageBytes: 8 * 1024 * 1024 };
  readonly address: string;
  readonly #lines: SyncLines;
  readonly #closing = new AbortController();
  #site = '';
  #answer: SyncAnswer | undefined;

  constructor(lines: SyncLines, address: string) {
    this.#lines = lines;
    this.address = address;
  }

  async open(site: string, answer: SyncAnswer): Promise<void> {
    if (this.#answer !== undefined) throw new Error(`${this.address} was opened before`);
    [this.#site, this.#answer] = [site, answer];
  }

  ask(
    site: string,
    address: string,
    request: Uint8Array,
    { signal, timeoutMs }: AskOptions,
  ): Promise<Uint8Array> {
    const all = AbortSignal.any([signal, this.#closing.signal]);
    const passing = { from: this.#site, asker: this.address, to: site, address, bytes: request };
    this.#lines.asked.push(passing);
    return new Promise((resolve, reject) => {
      const fail = (message: string) => {
        cancel();
        reject(new CoxswainError('ERR_TRANSPORT', message, { retryable: true }));
      };
      const cancel = this.#lines.clock.after(timeoutMs, () => fail('it took too long'));
      const abort = () => fail('nobody waits for the answer');
      all.addEventListener('abort', abort, { once: true });
      if (all.aborted) abort();
      this.#lines.carry(this, passing, all).then(resolve, reject).finally(cancel);
    });
  }

  receive(from: string, request: Uint8Array, signal: AbortSignal): Promise<Uint8Array> {
    if (this.#answer === undefined || this.#closing.signal.aborted) {
      const message = `${this.address} is closed`;
      return Promise.reject(new CoxswainError('ERR_CLOSED', message, { retryable: true }));
    }
    return this.#answer(from, request, AbortSignal.any([signal, this.#closing.signal]));
  }

  async close(): Promise<void> {
    this.#closing.abort();
  }
}

// Sends requests to another site over a real line: one that may be slow, may have a proxy with an
// idle limit, and may lead to a member that hangs. Engines and observers share it.
//
// | what happens                | what follows                                                  |
// | --------------------------- | ------------------------------------------------------------- |
// | any failure                 | the next address; the next request does not wait for changes  |
// | a reset, or a proxy's error | a smaller batch                                               |
// | a timeout                   | a smaller batch; more time, if a handshake is answered        |
// | a waiting request is cut    | the same request at once, without waiting; then shorter waits |
import type { Clock, SyncCarrier } from '../../contracts/index.ts';
import type { CoxswainError } from '../../errors.ts';
import type { Contact } from './contact.ts';
import { ANSWER_MS, type Lane } from './lane.ts';

export interface LineParts {
  readonly carrier: SyncCarrier;
  readonly clock: Clock;
  readonly site: string;
  readonly addresses: readonly string[];
  readonly contact: Pick<Contact, 'failed' | 'heard'>;
}

export interface LineRequest<T> {
  /** `waitMs`: how long the request may wait for changes at the other site. */
  readonly encode: (waitMs: number) => Uint8Array;
  /** Throws if the answer is damaged, or is from another site. */
  readonly decode: (answer: Uint8Array, address: string) => T;
  readonly signal: AbortSignal;
}

export interface BatchRequest<T> extends LineRequest<T> {
  readonly lane: Lane;
  /** The size of the batch, in the unit of the lane. */
  readonly size: number;
  /** The longest time to wait for changes. */
  readonly waitMs: number;
  /** A request with a short answer. */
  readonly handshake: LineRequest<unknown>;
}

/** The time limit of the first handshake after a timeout. Later ones have `ANSWER_MS`. */
const HANDSHAKE_MS = 10_000;
/** These refusals are about the request. Another member would say the same. */
const ABOUT_REQUEST: readonly unknown[] = ['ERR_COMMAND_TOO_LARGE', 'ERR_COMPACTED'];

export class Line {
  readonly #parts: LineParts;
  /** The index of the address that is in use. */
  #at = 0;
  #handshakeMs = HANDSHAKE_MS;

  constructor(parts: LineParts) {
    this.#parts = parts;
  }

  /** Sends a request that neither waits for changes nor can be made smaller. */
  async ask<T>(request: LineRequest<T>, timeoutMs: number = ANSWER_MS): Promise<T> {
    const at = this.#at;
    try {
      return await this.#send(at, request, 0, timeoutMs);
    } catch (error) {
      if (!request.signal.aborted) this.#failed(at, error);
      throw error;
    }
  }

  /** Sends a batch or asks for one, and adapts the lane to what happens. */
  async askBatch<T>(request: BatchRequest<T>): Promise<T> {
    const { clock } = this.#parts;
    const { lane, signal, size } = request;
    if (lane.hasTimedOut) await this.#shakeHands(request);
    // After a cut, the request does not wait, so it is repeated only once.
    for (;;) {
      const [at, startMs, waitMs] = [this.#at, clock.now(), lane.poll.limit(request.waitMs)];
      const timeoutMs = waitMs + lane.answerMs;
      try {
        const answer = await this.#send(at, request, waitMs, timeoutMs);
        lane.succeeded(clock.now(), clock.now() - startMs - waitMs);
        return answer;
      } catch (error) {
        if (signal.aborted) throw error;
        const { code = 'ERR_TRANSPORT', retryAfterMs } = (error ?? {}) as Partial<CoxswainError>;
        const tookMs = clock.now() - startMs;
        const hasTimedOut = code === 'ERR_TIMEOUT' || tookMs >= timeoutMs;
        const isBroken = !hasTimedOut && !retryAfterMs && isOfLine(code);
        if (isBroken && lane.poll.wasCut(waitMs, tookMs)) continue;
        if (isBroken || hasTimedOut) lane.size.failed(size);
        lane.hasTimedOut = hasTimedOut;
        lane.poll.failed(waitMs, hasTimedOut);
        this.#failed(at, error);
        throw error;
      }
    }
  }

  async #shakeHands({ handshake, lane }: BatchRequest<unknown>): Promise<void> {
    try {
      await this.ask(handshake, this.#handshakeMs);
    } catch (error) {
      this.#handshakeMs = ANSWER_MS;
      lane.poll.failed(0, false);
      throw error;
    }
    this.#handshakeMs = HANDSHAKE_MS;
    lane.allowMoreTime();
  }

  async #send<T>(at: number, request: LineRequest<T>, waitMs: number, timeoutMs: number) {
    const { addresses, carrier, contact, site } = this.#parts;
    const { decode, encode, signal } = request;
    const address = addresses[at] ?? '';
    const options = { timeoutMs: Math.ceil(timeoutMs), signal };
    const answer = decode(await carrier.ask(site, address, encode(waitMs), options), address);
    contact.heard();
    return answer;
  }

  #failed(at: number, error: unknown): void {
    const { addresses, contact } = this.#parts;
    const { code, message = String(error) } = (error ?? {}) as Partial<CoxswainError>;
    if (ABOUT_REQUEST.includes(code)) return;
    // Several requests may fail at one address. If each moved on, they could arrive there again.
    if (this.#at === at) this.#at = (at + 1) % addresses.length;
    if (code !== 'ERR_QUEUE_FULL') contact.failed(addresses[at] ?? '', message);
  }
}

/** A carrier of the host may pass on the errors of its sockets, such as ECONNRESET. */
function isOfLine(code: unknown): boolean {
  return code === 'ERR_TRANSPORT' || !String(code).startsWith('ERR_');
}

/** Throws ERR_INVALID_OPTION for an address that the carrier could never call. */
export function checkAddresses(
  carrier: SyncCarrier,
  site: string,
  addresses: readonly string[] = [],
): void {
  for (const address of addresses) carrier.checkAddress?.(site, address);
}

// Sends requests to another site over an unreliable network: it may be slow, pass through a proxy
// with an idle timeout, or lead to a member that hangs. Engines and observers both use this class.
//
// - After any failure: fail over to the next address, and send the next request without long
//   polling.
// - After an unknown secret: repeat the request at once, since another member may know the secret.
// - After a reset or a proxy error: shrink the batch.
// - After a timeout: shrink the batch, and raise the timeout if a handshake succeeds.
// - After an interrupted long poll: repeat the request at once without waiting, then shorten later
//   long polls.
import type { Clock, SyncCarrier } from '../../contracts/index.ts';
import type { CoxswainError } from '../../errors.ts';
import type { FailureDetector } from './failure-detector.ts';
import { RESPONSE_MS, type RequestTuning } from './request-tuning.ts';

export interface SiteConnectionParts {
  readonly carrier: SyncCarrier;
  readonly clock: Clock;
  readonly site: string;
  readonly addresses: readonly string[];
  readonly failureDetector: Pick<FailureDetector, 'failed' | 'recordContact'>;
}

export interface SiteRequest<T> {
  /** `waitMs` is the long polling time: how long the other site may hold the request. */
  readonly encode: (waitMs: number) => Uint8Array;
  /** Throws if the response is damaged, or comes from the wrong site. */
  readonly decode: (response: Uint8Array, address: string) => T;
  readonly signal: AbortSignal;
}

export interface BatchRequest<T> extends SiteRequest<T> {
  readonly tuning: RequestTuning;
  /** The size of the batch, in the unit that `tuning` uses. */
  readonly size: number;
  /** The maximum long polling time. */
  readonly waitMs: number;
  /** A request with a short response, used to probe the site after a timeout. */
  readonly handshake: SiteRequest<unknown>;
}

/** The timeout of the first handshake after a timed-out request. Later ones get `RESPONSE_MS`. */
const HANDSHAKE_MS = 10_000;
/** These errors are caused by the request, so failing over to another member would not help. */
const REQUEST_ERRORS: readonly unknown[] = [
  'ERR_COMMAND_TOO_LARGE',
  'ERR_COMPACTED',
  'ERR_QUOTA_EXCEEDED',
];
/** One address may be several members, of which one has old secrets or lacks a new device. */
const SECRET_ATTEMPTS = 12;
/** After that many refusals, the secret is probably wrong. A revoked device must cost little. */
const LATER_SECRET_ATTEMPTS = 3;

export class SiteConnection {
  readonly #parts: SiteConnectionParts;
  /** The index of the current address. */
  #at = 0;
  #handshakeMs = HANDSHAKE_MS;
  /** It spans requests, so that an address that is down cannot hide the refusals of the others. */
  #secretAttemptsLeft = SECRET_ATTEMPTS;

  constructor(parts: SiteConnectionParts) {
    this.#parts = parts;
  }

  /** Sends a request that does not use long polling and cannot be made smaller. */
  async request<T>(request: SiteRequest<T>, timeoutMs: number = RESPONSE_MS): Promise<T> {
    for (;;) {
      const at = this.#at;
      try {
        return await this.#send(at, request, 0, timeoutMs);
      } catch (error) {
        if (request.signal.aborted) throw error;
        if (this.#turnsToAnotherMember(at, error)) continue;
        this.#failed(at, error);
        throw error;
      }
    }
  }

  /** Pushes or pulls a batch, and adapts `request.tuning` to the outcome. */
  async requestBatch<T>(request: BatchRequest<T>): Promise<T> {
    const { clock } = this.#parts;
    const { tuning, signal, size } = request;
    if (tuning.hasTimedOut) await this.#probe(request);
    // The retry after an interrupted long poll does not wait, so there is at most one such retry.
    for (;;) {
      const at = this.#at;
      const startMs = clock.now();
      const waitMs = tuning.poll.limit(request.waitMs);
      const timeoutMs = waitMs + tuning.responseMs;
      try {
        const response = await this.#send(at, request, waitMs, timeoutMs);
        tuning.succeeded(clock.now(), clock.now() - startMs - waitMs);
        return response;
      } catch (error) {
        if (signal.aborted) throw error;
        if (this.#turnsToAnotherMember(at, error)) continue;
        const { code = 'ERR_TRANSPORT', retryAfterMs } = (error ?? {}) as Partial<CoxswainError>;
        const tookMs = clock.now() - startMs;
        const hasTimedOut = code === 'ERR_TIMEOUT' || tookMs >= timeoutMs;
        const isBroken = !hasTimedOut && !retryAfterMs && isNetworkError(code);
        if (isBroken && tuning.poll.wasInterrupted(waitMs, tookMs)) continue;
        if (isBroken || hasTimedOut) tuning.size.failed(size);
        tuning.hasTimedOut = hasTimedOut;
        tuning.poll.failed(waitMs, hasTimedOut);
        this.#failed(at, error);
        throw error;
      }
    }
  }

  async #probe({ handshake, tuning }: BatchRequest<unknown>): Promise<void> {
    try {
      await this.request(handshake, this.#handshakeMs);
    } catch (error) {
      this.#handshakeMs = RESPONSE_MS;
      tuning.poll.failed(0, false);
      throw error;
    }
    this.#handshakeMs = HANDSHAKE_MS;
    tuning.allowMoreTime();
  }

  async #send<T>(at: number, request: SiteRequest<T>, waitMs: number, timeoutMs: number) {
    const { addresses, carrier, failureDetector, site } = this.#parts;
    const { decode, encode, signal } = request;
    const address = addresses[at] ?? '';
    const options = { timeoutMs: Math.ceil(timeoutMs), signal };
    const response = decode(await carrier.ask(site, address, encode(waitMs), options), address);
    failureDetector.recordContact();
    this.#secretAttemptsLeft = SECRET_ATTEMPTS;
    return response;
  }

  #turnsToAnotherMember(at: number, error: unknown): boolean {
    if (!isUnknownSecret(error)) return false;
    if (--this.#secretAttemptsLeft === 0) {
      this.#secretAttemptsLeft = LATER_SECRET_ATTEMPTS;
      return false;
    }
    this.#leave(at);
    return true;
  }

  #leave(at: number): void {
    // Concurrent requests may fail at one address. If each advanced, they could wrap around to it.
    if (this.#at === at) this.#at = (at + 1) % this.#parts.addresses.length;
  }

  #failed(at: number, error: unknown): void {
    const { addresses, failureDetector } = this.#parts;
    const { code, message = String(error) } = (error ?? {}) as Partial<CoxswainError>;
    if (REQUEST_ERRORS.includes(code)) return;
    this.#leave(at);
    if (code !== 'ERR_QUEUE_FULL') failureDetector.failed(addresses[at] ?? '', message);
  }
}

/** Other refusals have the same code, so only the message tells them apart. */
function isUnknownSecret(error: unknown): boolean {
  const { code, message = '' } = (error ?? {}) as Partial<CoxswainError>;
  return code === 'ERR_PEER_REFUSED' && saysUnknownSecret(message);
}

export function saysUnknownSecret(message: string): boolean {
  return message.startsWith('the secret is unknown');
}

/** A custom carrier may pass through socket errors, such as ECONNRESET. */
function isNetworkError(code: unknown): boolean {
  return code === 'ERR_TRANSPORT' || !String(code).startsWith('ERR_');
}

/** Throws ERR_INVALID_OPTION for an address that the carrier could never connect to. */
export function checkAddresses(
  carrier: SyncCarrier,
  site: string,
  addresses: readonly string[] = [],
): void {
  for (const address of addresses) carrier.checkAddress?.(site, address);
}

// The server side of TransportCarrier: tracks each incoming request from its first fragment until
// its response has been sent.

import type { Cancel, Clock, MemberId, SyncAnswer } from '../contracts/index.ts';
import { CoxswainError } from '../errors.ts';
import { nextTurn, whenAborted } from '../host/index.ts';
import { RequestBudget, type Reservation, tooLarge } from '../http/common/index.ts';
import { MAX_MESSAGE_BYTES } from './compression.ts';
import type { FrameSender } from './frame-sender.ts';
import {
  type ControlFrame,
  type FrameMessage,
  type MessageFragment,
  Reassembler,
} from './frames.ts';
import { errorResponse } from './http-error.ts';
import { siteOfMember } from './member-address.ts';
import { OpenCalls } from './open-calls.ts';

/**
 * Pending requests per member, each up to 8 MiB. A site sends two at a time, and those of a
 * replaced leader may still be pending.
 */
const MAX_PENDING = 64;
/** The memory overhead of one fragment. */
const FRAGMENT_OVERHEAD_BYTES = 512;
/** An incomplete request is dropped if no fragment arrives for this long. */
const STALL_MS = 60_000;

interface ServerRequest {
  readonly from: MemberId;
  readonly site: string;
  readonly number: number;
  readonly fragments: Reassembler;
  /** Aborted when the client no longer waits for the response. */
  readonly gone: AbortController;
  readonly reservation: Reservation;
  readonly cancelTimeout: Cancel;
  cancelStall: Cancel | undefined;
  isComplete: boolean;
}

export class FrameServer {
  readonly #site: string;
  readonly #handler: SyncAnswer;
  readonly #sender: FrameSender;
  readonly #clock: Clock;
  readonly #calls: OpenCalls;
  readonly #budget = new RequestBudget();
  readonly #pending = new Map<MemberId, Map<number, ServerRequest>>();

  /** `site` is the name of this site. */
  constructor(site: string, handler: SyncAnswer, sender: FrameSender, clock: Clock) {
    this.#site = site;
    this.#handler = handler;
    this.#sender = sender;
    this.#clock = clock;
    const closing = () =>
      new CoxswainError('ERR_CLOSED', 'the site is closing', { retryable: true });
    this.#calls = new OpenCalls(closing, clock);
  }

  /** Handles one fragment of a request. */
  onFragment(from: MemberId, fragment: MessageFragment): void {
    const known = this.#pending.get(from)?.get(fragment.number);
    // A transport may duplicate frames.
    if (known?.isComplete === true) return;
    const pending = known ?? this.#begin(from, fragment);
    if (pending === undefined) return;
    pending.cancelStall?.();
    try {
      pending.reservation.add(fragment.bytes.length + FRAGMENT_OVERHEAD_BYTES);
      const request = pending.fragments.add(fragment);
      if (request === undefined) {
        pending.cancelStall = this.#clock.after(STALL_MS, () => pending.gone.abort());
        return;
      }
      pending.isComplete = true;
      const call = (until: AbortSignal) => this.#handle(pending, request, until);
      void this.#respond(pending, this.#calls.incoming(pending.gone.signal, call));
    } catch (error) {
      pending.isComplete = true;
      void this.#respond(pending, Promise.reject(error));
    }
  }

  onControl(from: MemberId, { kind, number }: ControlFrame): void {
    const pending = this.#pending.get(from)?.get(number);
    if (kind === 'probe' && pending?.isComplete === true) return;
    if (kind === 'probe') this.#sender.sendControl(from, { kind: 'lost', number });
    pending?.gone.abort();
  }

  /** Responds to each pending request that this site is closing. */
  async close(): Promise<void> {
    this.#calls.close();
    await nextTurn(this.#clock);
    for (const requests of this.#pending.values()) {
      for (const { gone } of requests.values()) gone.abort();
    }
  }

  /** Returns undefined if the request is rejected. No state is kept then, not even the error. */
  #begin(from: MemberId, { ms, number }: MessageFragment): ServerRequest | undefined {
    const site = siteOfMember(from) ?? '';
    let reservation: Reservation;
    try {
      this.#checkAdmission(from, site);
      reservation = this.#budget.open(site);
    } catch (error) {
      this.#sender.trySend(from, errorMessage(number, error));
      return undefined;
    }
    const gone = new AbortController();
    const pending: ServerRequest = {
      from,
      site,
      number,
      gone,
      reservation,
      isComplete: false,
      fragments: new Reassembler('request', MAX_MESSAGE_BYTES),
      cancelTimeout: this.#clock.after(ms, () => gone.abort()),
      cancelStall: undefined,
    };
    const requests = this.#pending.get(from) ?? new Map<number, ServerRequest>();
    this.#pending.set(from, requests.set(number, pending));
    whenAborted(gone.signal, () => this.#forget(pending));
    return pending;
  }

  /** The transport has authenticated the member's name, and with it the site's name. */
  #checkAdmission(from: MemberId, site: string): void {
    if (site === '' || site === this.#site) {
      const text = `'${from}' is not a member of another site; accepted: names such as 'us/a'`;
      throw new CoxswainError('ERR_PEER_REFUSED', text);
    }
    if ((this.#pending.get(from)?.size ?? 0) < MAX_PENDING) return;
    const text = `${from} already has ${MAX_PENDING} pending requests here`;
    throw new CoxswainError('ERR_QUEUE_FULL', text, { retryable: true, retryAfterMs: 1000 });
  }

  async #handle(
    pending: ServerRequest,
    request: Uint8Array,
    signal: AbortSignal,
  ): Promise<Uint8Array> {
    const response = await this.#handler(pending.site, request, signal);
    if (response.length > MAX_MESSAGE_BYTES) throw tooLarge('response', MAX_MESSAGE_BYTES);
    pending.reservation.hold(response.length);
    return response;
  }

  async #respond(pending: ServerRequest, response: Promise<Uint8Array>): Promise<void> {
    const { from, gone, number } = pending;
    const message = await response.then(
      (bytes): FrameMessage => ({ kind: 'response', number, ms: 0, bytes }),
      (error: unknown): FrameMessage => errorMessage(number, error),
    );
    // A failed send is ignored: the client's probes detect the loss.
    if (!gone.signal.aborted) {
      await this.#sender.send(from, message, gone.signal).catch(() => undefined);
    }
    this.#forget(pending);
  }

  #forget(pending: ServerRequest): void {
    const { cancelTimeout, cancelStall, from, number, reservation } = pending;
    cancelTimeout();
    cancelStall?.();
    reservation.release();
    const requests = this.#pending.get(from);
    // A duplicated frame may have started the request again.
    if (requests?.get(number) === pending) requests.delete(number);
    if (requests?.size === 0) this.#pending.delete(from);
  }
}

/** Errors are encoded as HttpCarrier encodes them, without internal details. */
function errorMessage(number: number, error: unknown): FrameMessage {
  const ms = error instanceof CoxswainError ? (error.retryAfterMs ?? 0) : 0;
  return { kind: 'error', number, ms, bytes: errorResponse(error).body };
}

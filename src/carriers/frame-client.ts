// The client side of TransportCarrier: sends requests and matches responses to them by number.

import { randomInt } from 'node:crypto';
import type { Clock, Member, MemberId } from '../contracts/index.ts';
import { whenAborted } from '../host/index.ts';
import { tooLarge } from '../http/common/index.ts';
import { MAX_MESSAGE_BYTES } from './compression.ts';
import { type FrameSender, unreachable } from './frame-sender.ts';
import { type MessageFragment, Reassembler } from './frames.ts';
import { readError } from './http-error.ts';

interface OutgoingRequest {
  readonly to: MemberId;
  readonly fragments: Reassembler;
  readonly resolve: (response: Uint8Array) => void;
  readonly reject: (reason: unknown) => void;
}

/** The interval between probes, which check that the server still has a pending request. */
const PROBE_MS = 1000;

export class FrameClient {
  readonly #sender: FrameSender;
  readonly #clock: Clock;
  readonly #pending = new Map<number, OutgoingRequest>();
  /** Starts at random, so that a response from before a restart cannot match a new request. */
  #next: number = randomInt(2 ** 47);

  constructor(sender: FrameSender, clock: Clock) {
    this.#sender = sender;
    this.#clock = clock;
  }

  /** `signal` must abort after `timeoutMs`. The call then rejects with the signal's reason. */
  async request(
    member: Member,
    request: Uint8Array,
    timeoutMs: number,
    signal: AbortSignal,
  ): Promise<Uint8Array> {
    if (request.length > MAX_MESSAGE_BYTES) throw tooLarge('request', MAX_MESSAGE_BYTES);
    const { id: to } = member;
    const number = this.#next++;
    const response = new Promise<Uint8Array>((resolve, reject) => {
      const fragments = new Reassembler('response', MAX_MESSAGE_BYTES);
      this.#pending.set(number, { to, fragments, resolve, reject });
    });
    // If the request fails while it is being sent, its remaining fragments are not sent.
    const failed = new AbortController();
    response.catch((error: unknown) => failed.abort(error));
    const unsubscribe = whenAborted(signal, () => this.#pending.get(number)?.reject(signal.reason));
    this.#sender.retain(member);
    let stopProbing = () => {};
    try {
      const message = { kind: 'request', number, ms: timeoutMs, bytes: request } as const;
      await this.#sender.send(to, message, failed.signal);
      // A transport may accept frames for a member that it knows to be unreachable.
      const fault = this.#sender.faultOf(to);
      if (fault !== undefined) throw unreachable(to, fault);
      stopProbing = this.#probe(number, to);
      return await response;
    } catch (error) {
      // The server may still hold fragments that arrived after it rejected the request.
      this.#sender.sendControl(to, { kind: 'cancel', number });
      throw error;
    } finally {
      unsubscribe();
      stopProbing();
      this.#pending.delete(number);
      this.#sender.release(member);
    }
  }

  /** Handles one fragment of a response or of an error. */
  onFragment(from: MemberId, fragment: MessageFragment): void {
    const pending = this.#pendingTo(from, fragment.number);
    if (pending === undefined) return;
    try {
      const whole = pending.fragments.add(fragment);
      if (whole === undefined) return;
      if (fragment.kind === 'response') pending.resolve(whole);
      else pending.reject(readError(whole, fragment.ms || undefined) ?? unreadableError(from));
    } catch (error) {
      pending.reject(error);
    }
  }

  /** Fails a request that the server has reported as unknown or incomplete. */
  onLost(from: MemberId, number: number): void {
    const reason = 'it has restarted, or a fragment of the request or response was lost';
    this.#pendingTo(from, number)?.reject(unreachable(from, reason));
  }

  /** Only the member that the request was sent to may respond. */
  #pendingTo(from: MemberId, number: number): OutgoingRequest | undefined {
    const pending = this.#pending.get(number);
    return pending?.to === from ? pending : undefined;
  }

  /** A long poll may take 30 s. Without probes, a lost response would go unnoticed for as long. */
  #probe(number: number, to: MemberId): () => void {
    const probe = () => {
      const fault = this.#sender.faultOf(to);
      if (fault !== undefined) this.#pending.get(number)?.reject(unreachable(to, fault));
      else this.#sender.sendControl(to, { kind: 'probe', number });
      cancel = this.#clock.after(PROBE_MS, probe);
    };
    let cancel = this.#clock.after(PROBE_MS, probe);
    return () => cancel();
  }
}

function unreadableError(from: MemberId): Error {
  return unreachable(from, 'it has sent an error that this release cannot read');
}

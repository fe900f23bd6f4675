// Sends the frames of TransportCarrier, with backoff while the transport is busy, and keeps the
// transport's peer list up to date.

import type { Cancel, Clock, Member, MemberId, Transport } from '../contracts/index.ts';
import { CoxswainError } from '../errors.ts';
import { pause } from '../host/index.ts';
import { type ControlFrame, encodeControl, type FrameMessage, framesOf } from './frames.ts';

/** The smallest limit that `TcpTransport` allows, so every peer accepts frames of this size. */
const MAX_FRAME_BYTES = 8192;
/** The backoff while the transport has no buffer space or no connection for a frame. */
const MIN_BACKOFF_MS = 1;
const MAX_BACKOFF_MS = 64;
/** An idle connection stays open for this long. */
const IDLE_MS = 60_000;

interface PeerUsage {
  member: Member;
  /** The number of pending requests to this member. */
  requests: number;
  cancelIdle: Cancel | undefined;
}

export class FrameSender {
  readonly #transport: Transport;
  readonly #clock: Clock;
  readonly #usages = new Map<MemberId, PeerUsage>();

  constructor(transport: Transport, clock: Clock) {
    this.#transport = transport;
    this.#clock = clock;
  }

  /** Keeps a connection to the member until each `retain` is matched by a `release`. */
  retain(member: Member): void {
    const usage = this.#usages.get(member.id) ?? { member, requests: 0, cancelIdle: undefined };
    const isKnown = this.#usages.has(member.id) && usage.member.address === member.address;
    usage.member = member;
    usage.requests++;
    usage.cancelIdle?.();
    this.#usages.set(member.id, usage);
    if (!isKnown) this.#updatePeers();
  }

  release({ id }: Member): void {
    const usage = this.#usages.get(id);
    if (usage === undefined || --usage.requests > 0) return;
    const end = () => {
      this.#usages.delete(id);
      this.#updatePeers();
    };
    // Dropping the peer makes the next request connect at once, without the transport's backoff.
    if (this.faultOf(id) !== undefined) end();
    else usage.cancelIdle = this.#clock.after(IDLE_MS, end);
  }

  /** Returns why a member is unreachable, if the transport knows. */
  faultOf(id: MemberId): string | undefined {
    const reach = this.#transport.reachability?.().find((each) => each.id === id);
    return reach?.connected === false ? reach.fault : undefined;
  }

  /** Best effort: losing a control frame does no harm. */
  sendControl(to: MemberId, control: ControlFrame): void {
    this.#transport.send(to, [encodeControl(control)], 'bulk');
  }

  /** Tries once to send a short message. If the transport has no room, the message is dropped. */
  trySend(to: MemberId, message: FrameMessage): void {
    for (const parts of this.#framesOf(message)) this.#transport.send(to, parts, 'bulk');
  }

  /**
   * Resolves when the transport has accepted the whole message. Retries until then, as there may be
   * no connection yet, or too much data in flight. Rejects with the reason of `signal`, or with
   * ERR_TRANSPORT if the member is unreachable.
   */
  async send(to: MemberId, message: FrameMessage, signal: AbortSignal): Promise<void> {
    for (const parts of this.#framesOf(message)) {
      let waitMs = MIN_BACKOFF_MS;
      while (!this.#transport.send(to, parts, 'bulk')) {
        const fault = this.faultOf(to);
        if (fault !== undefined) throw unreachable(to, fault);
        await pause(this.#clock, waitMs, signal);
        signal.throwIfAborted();
        waitMs = Math.min(waitMs * 2, MAX_BACKOFF_MS);
      }
    }
  }

  close(): void {
    for (const { cancelIdle } of this.#usages.values()) cancelIdle?.();
    this.#usages.clear();
  }

  #framesOf(message: FrameMessage): Iterable<Uint8Array[]> {
    return framesOf(message, Math.min(this.#transport.supports.maxFrameBytes, MAX_FRAME_BYTES));
  }

  #updatePeers(): void {
    this.#transport.setPeers([...this.#usages.values()].map(({ member }) => member));
  }
}

export function unreachable(id: MemberId, reason: string): CoxswainError {
  return new CoxswainError('ERR_TRANSPORT', `no response from ${id}: ${reason}`, {
    retryable: true,
  });
}

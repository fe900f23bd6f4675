// Hands frames to the transport of TransportCarrier, and knows which members it has to reach.
import type { Cancel, Clock, Member, MemberId, Transport } from '../contracts/index.ts';
import { CoxswainError } from '../errors.ts';
import { pause } from '../host/index.ts';
import { encodeSignal, framesOf, type Message, type Signal } from './frames.ts';

/** `TcpTransport` has no lower limit, so a peer with another setting takes these frames as well. */
const MAX_FRAME_BYTES = 8192;
/** The time until a frame is offered again that the transport has no room or connection for. */
const FIRST_WAIT_MS = 1;
const LONGEST_WAIT_MS = 64;
/** A connection without questions is kept for so long. */
const IDLE_MS = 60_000;

interface Use {
  member: Member;
  /** How many questions wait for an answer from there. */
  questions: number;
  cancelEnd: Cancel | undefined;
}

export class FrameSender {
  readonly #transport: Transport;
  readonly #clock: Clock;
  readonly #uses = new Map<MemberId, Use>();

  constructor(transport: Transport, clock: Clock) {
    this.#transport = transport;
    this.#clock = clock;
  }

  /** Connects with a member until `release` was called as often as this. */
  use(member: Member): void {
    const use = this.#uses.get(member.id) ?? { member, questions: 0, cancelEnd: undefined };
    const isKnown = this.#uses.has(member.id) && use.member.address === member.address;
    use.member = member;
    use.questions++;
    use.cancelEnd?.();
    this.#uses.set(member.id, use);
    if (!isKnown) this.#namePeers();
  }

  release({ id }: Member): void {
    const use = this.#uses.get(id);
    if (use === undefined || --use.questions > 0) return;
    const end = () => {
      this.#uses.delete(id);
      this.#namePeers();
    };
    // The next question then connects at once, instead of after the transport's pause.
    if (this.faultOf(id) !== undefined) end();
    else use.cancelEnd = this.#clock.after(IDLE_MS, end);
  }

  /** Says why a member cannot be reached, if the transport knows. */
  faultOf(id: MemberId): string | undefined {
    const reach = this.#transport.reachability?.().find((each) => each.id === id);
    return reach?.connected === false ? reach.fault : undefined;
  }

  /** A lost signal does no harm. */
  signal(to: MemberId, signal: Signal): void {
    this.#transport.send(to, [encodeSignal(signal)], 'bulk');
  }

  /** Offers a short message once. Without room for it, nothing is kept. */
  offer(to: MemberId, message: Message): void {
    for (const parts of this.#framesOf(message)) this.#transport.send(to, parts, 'bulk');
  }

  /**
   * Resolves when the transport has accepted all of the message. Until then it is offered again and
   * again: there may be no connection yet, or too much on its way. Rejects with the reason of
   * `signal`, or with ERR_TRANSPORT when the member cannot be reached.
   */
  async send(to: MemberId, message: Message, signal: AbortSignal): Promise<void> {
    for (const parts of this.#framesOf(message)) {
      let waitMs = FIRST_WAIT_MS;
      while (!this.#transport.send(to, parts, 'bulk')) {
        const fault = this.faultOf(to);
        if (fault !== undefined) throw unreachable(to, fault);
        await pause(this.#clock, waitMs, signal);
        signal.throwIfAborted();
        waitMs = Math.min(waitMs * 2, LONGEST_WAIT_MS);
      }
    }
  }

  close(): void {
    for (const { cancelEnd } of this.#uses.values()) cancelEnd?.();
    this.#uses.clear();
  }

  #framesOf(message: Message): Iterable<Uint8Array[]> {
    return framesOf(message, Math.min(this.#transport.supports.maxFrameBytes, MAX_FRAME_BYTES));
  }

  #namePeers(): void {
    this.#transport.setPeers([...this.#uses.values()].map(({ member }) => member));
  }
}

export function unreachable(id: MemberId, reason: string): CoxswainError {
  return new CoxswainError('ERR_TRANSPORT', `no answer from ${id}: ${reason}`, { retryable: true });
}

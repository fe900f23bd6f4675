// The questions that TransportCarrier has asked, until they are answered.
import { randomInt } from 'node:crypto';
import type { Clock, Member, MemberId } from '../contracts/index.ts';
import { whenAborted } from '../host/index.ts';
import { MAX_MESSAGE_BYTES, tooLarge } from './compression.ts';
import { type FrameSender, unreachable } from './frame-sender.ts';
import { type Part, PartCollector } from './frames.ts';
import { readError } from './http-error.ts';

interface Waiting {
  readonly to: MemberId;
  readonly parts: PartCollector;
  readonly resolve: (answer: Uint8Array) => void;
  readonly reject: (reason: unknown) => void;
}

/** How often a member is asked whether it still knows a question. */
const PROBE_MS = 1000;

export class FrameAsking {
  readonly #sender: FrameSender;
  readonly #clock: Clock;
  readonly #waiting = new Map<number, Waiting>();
  /** It starts at random: answers to an earlier run of this member must not match new questions. */
  #next: number = randomInt(2 ** 47);

  constructor(sender: FrameSender, clock: Clock) {
    this.#sender = sender;
    this.#clock = clock;
  }

  /** `signal` has to abort after `timeoutMs`. The call then rejects with its reason. */
  async ask(
    member: Member,
    question: Uint8Array,
    timeoutMs: number,
    signal: AbortSignal,
  ): Promise<Uint8Array> {
    if (question.length > MAX_MESSAGE_BYTES) throw tooLarge('question', MAX_MESSAGE_BYTES);
    const { id: to } = member;
    const number = this.#next++;
    const answer = new Promise<Uint8Array>((resolve, reject) => {
      const parts = new PartCollector('answer', MAX_MESSAGE_BYTES);
      this.#waiting.set(number, { to, parts, resolve, reject });
    });
    // It may fail while the question is being sent. The rest of the question is not sent then.
    const failed = new AbortController();
    answer.catch((error: unknown) => failed.abort(error));
    const leave = whenAborted(signal, () => this.#waiting.get(number)?.reject(signal.reason));
    this.#sender.use(member);
    let stopProbing = () => {};
    try {
      const message = { kind: 'question', number, ms: timeoutMs, bytes: question } as const;
      await this.#sender.send(to, message, failed.signal);
      // A transport may accept frames for a member that it knows to be gone.
      const fault = this.#sender.faultOf(to);
      if (fault !== undefined) throw unreachable(to, fault);
      stopProbing = this.#probe(number, to);
      return await answer;
    } catch (error) {
      // The member may hold parts that have arrived after its refusal.
      this.#sender.signal(to, { kind: 'leave', number });
      throw error;
    } finally {
      leave();
      stopProbing();
      this.#waiting.delete(number);
      this.#sender.release(member);
    }
  }

  /** Takes a part of an answer or of an error. */
  take(from: MemberId, part: Part): void {
    const waiting = this.#waitingFor(from, part.number);
    if (waiting === undefined) return;
    try {
      const whole = waiting.parts.add(part);
      if (whole === undefined) return;
      if (part.kind === 'answer') waiting.resolve(whole);
      else waiting.reject(readError(whole, part.ms || undefined) ?? unclear(from));
    } catch (error) {
      waiting.reject(error);
    }
  }

  /** The member does not know the question, or not all of it. */
  lose(from: MemberId, number: number): void {
    const reason = 'it was started anew, or a part of the question or of the answer was lost';
    this.#waitingFor(from, number)?.reject(unreachable(from, reason));
  }

  /** Only the member that was asked may answer. */
  #waitingFor(from: MemberId, number: number): Waiting | undefined {
    const waiting = this.#waiting.get(number);
    return waiting?.to === from ? waiting : undefined;
  }

  /** An answer may take half a minute. Without this, a lost one would take as long. */
  #probe(number: number, to: MemberId): () => void {
    const look = () => {
      const fault = this.#sender.faultOf(to);
      if (fault !== undefined) this.#waiting.get(number)?.reject(unreachable(to, fault));
      else this.#sender.signal(to, { kind: 'probe', number });
      cancel = this.#clock.after(PROBE_MS, look);
    };
    let cancel = this.#clock.after(PROBE_MS, look);
    return () => cancel();
  }
}

function unclear(from: MemberId): Error {
  return unreachable(from, 'it has sent an error that this release cannot read');
}

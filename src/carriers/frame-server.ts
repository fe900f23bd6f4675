// The questions that other members have asked a TransportCarrier, from their first part until they
// are answered.
import type { Cancel, Clock, MemberId, SyncAnswer } from '../contracts/index.ts';
import { CoxswainError } from '../errors.ts';
import { whenAborted } from '../host/index.ts';
import { MAX_MESSAGE_BYTES, tooLarge } from './compression.ts';
import type { FrameSender } from './frame-sender.ts';
import { type Message, type Part, PartCollector, type Signal } from './frames.ts';
import { errorReply } from './http-error.ts';
import { siteOfMember } from './member-address.ts';
import { OpenCalls } from './open-calls.ts';
import { RequestBudget, type Share } from './request-budget.ts';

/** Each may be 8 MiB long. A site asks two at a time, and those of a leader that was replaced. */
const MAX_QUESTIONS = 64;
/** The memory for a part, beside its bytes. */
const PART_BYTES = 512;
/** A question of which nothing more arrives for so long is dropped. */
const STALL_MS = 60_000;

interface Asked {
  readonly from: MemberId;
  readonly site: string;
  readonly number: number;
  readonly parts: PartCollector;
  /** Is aborted when nobody waits for the answer any more. */
  readonly gone: AbortController;
  readonly share: Share;
  readonly cancelEnd: Cancel;
  cancelStall: Cancel | undefined;
  isWhole: boolean;
}

export class FrameAnswering {
  readonly #site: string;
  readonly #answer: SyncAnswer;
  readonly #sender: FrameSender;
  readonly #clock: Clock;
  readonly #calls: OpenCalls;
  readonly #budget = new RequestBudget();
  readonly #asked = new Map<MemberId, Map<number, Asked>>();

  /** `site` is the name of this site. */
  constructor(site: string, answer: SyncAnswer, sender: FrameSender, clock: Clock) {
    this.#site = site;
    this.#answer = answer;
    this.#sender = sender;
    this.#clock = clock;
    const closing = () =>
      new CoxswainError('ERR_CLOSED', 'the site is closing', { retryable: true });
    this.#calls = new OpenCalls(closing, clock);
  }

  /** Takes a part of a question. */
  take(from: MemberId, part: Part): void {
    const known = this.#asked.get(from)?.get(part.number);
    // A transport may repeat frames.
    if (known?.isWhole === true) return;
    const asked = known ?? this.#begin(from, part);
    if (asked === undefined) return;
    asked.cancelStall?.();
    try {
      asked.share.add(part.bytes.length + PART_BYTES);
      const question = asked.parts.add(part);
      if (question === undefined) {
        asked.cancelStall = this.#clock.after(STALL_MS, () => asked.gone.abort());
        return;
      }
      asked.isWhole = true;
      const call = (until: AbortSignal) => this.#answerTo(asked, question, until);
      void this.#reply(asked, this.#calls.answer(asked.gone.signal, call));
    } catch (error) {
      asked.isWhole = true;
      void this.#reply(asked, Promise.reject(error));
    }
  }

  hear(from: MemberId, { kind, number }: Signal): void {
    const asked = this.#asked.get(from)?.get(number);
    if (kind === 'probe' && asked?.isWhole === true) return;
    if (kind === 'probe') this.#sender.signal(from, { kind: 'lost', number });
    asked?.gone.abort();
  }

  /** Whoever still waits is told that this site is closing. */
  async close(): Promise<void> {
    this.#calls.close();
    await new Promise<void>((resolve) => this.#clock.soon(resolve));
    for (const questions of this.#asked.values()) {
      for (const { gone } of questions.values()) gone.abort();
    }
  }

  /** Undefined if the question is refused. Nothing is kept of it then, not even the refusal. */
  #begin(from: MemberId, { ms, number }: Part): Asked | undefined {
    const site = siteOfMember(from) ?? '';
    let share: Share;
    try {
      this.#checkBeginning(from, site);
      share = this.#budget.open(site);
    } catch (error) {
      this.#sender.offer(from, errorMessage(number, error));
      return undefined;
    }
    const gone = new AbortController();
    const asked: Asked = {
      from,
      site,
      number,
      gone,
      share,
      isWhole: false,
      parts: new PartCollector('question', MAX_MESSAGE_BYTES),
      cancelEnd: this.#clock.after(ms, () => gone.abort()),
      cancelStall: undefined,
    };
    const questions = this.#asked.get(from) ?? new Map<number, Asked>();
    this.#asked.set(from, questions.set(number, asked));
    whenAborted(gone.signal, () => this.#forget(asked));
    return asked;
  }

  /** The transport has proved the name of the member, and so that of its site. */
  #checkBeginning(from: MemberId, site: string): void {
    if (site === '' || site === this.#site) {
      const text = `'${from}' is no member of another site; accepted: names such as 'us/a'`;
      throw new CoxswainError('ERR_PEER_REFUSED', text);
    }
    if ((this.#asked.get(from)?.size ?? 0) < MAX_QUESTIONS) return;
    const text = `${from} has ${MAX_QUESTIONS} questions here already`;
    throw new CoxswainError('ERR_QUEUE_FULL', text, { retryable: true, retryAfterMs: 1000 });
  }

  async #answerTo(asked: Asked, question: Uint8Array, signal: AbortSignal): Promise<Uint8Array> {
    const answer = await this.#answer(asked.site, question, signal);
    if (answer.length > MAX_MESSAGE_BYTES) throw tooLarge('answer', MAX_MESSAGE_BYTES);
    asked.share.hold(answer.length);
    return answer;
  }

  async #reply(asked: Asked, answer: Promise<Uint8Array>): Promise<void> {
    const { from, gone, number } = asked;
    const message = await answer.then(
      (bytes): Message => ({ kind: 'answer', number, ms: 0, bytes }),
      (error: unknown): Message => errorMessage(number, error),
    );
    // The member that asked finds out by itself if it cannot be reached.
    if (!gone.signal.aborted) {
      await this.#sender.send(from, message, gone.signal).catch(() => undefined);
    }
    this.#forget(asked);
  }

  #forget(asked: Asked): void {
    const { cancelEnd, cancelStall, from, number, share } = asked;
    cancelEnd();
    cancelStall?.();
    share.release();
    const questions = this.#asked.get(from);
    // A repeated frame may have begun the question again.
    if (questions?.get(number) === asked) questions.delete(number);
    if (questions?.size === 0) this.#asked.delete(from);
  }
}

/** Errors travel as HttpCarrier sends them, without what is nobody's business. */
function errorMessage(number: number, error: unknown): Message {
  const ms = error instanceof CoxswainError ? (error.retryAfterMs ?? 0) : 0;
  return { kind: 'error', number, ms, bytes: errorReply(error).body };
}

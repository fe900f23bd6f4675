// Answers questions from other sites, whichever server has received them.
import type { SyncAnswer } from '../contracts/index.ts';
import { backgroundClock, whenAborted } from '../host/index.ts';
import { acceptsBrotli, MAX_MESSAGE_BYTES, pack, tooLarge, unpack } from './compression.ts';
import { errorReply, HttpError, unavailable } from './http-error.ts';
import type { Body, Incoming, Reply } from './messages.ts';
import { OpenCalls } from './open-calls.ts';
import { mediaTypeOf, questionOfGet, questionOfPost, wrongMethod } from './parse-request.ts';
import { RequestBudget, type Share } from './request-budget.ts';
import { type Secrets, SITE_HEADER } from './secrets.ts';

/** A body of which nothing arrives for so long is refused. */
const STALL_MS = 60_000;

interface Opened {
  readonly site: string;
  readonly answer: SyncAnswer;
}

export class Answering {
  readonly #secrets: Secrets;
  readonly #calls = new OpenCalls(() => unavailable('the site is closing'));
  readonly #budget = new RequestBudget();
  #opened: Opened | undefined;

  constructor(secrets: Secrets) {
    this.#secrets = secrets;
  }

  open(site: string, answer: SyncAnswer): void {
    this.#opened = { site, answer };
  }

  close(): void {
    this.#calls.close();
  }

  /** Never rejects: errors are replies, too. */
  async reply(incoming: Incoming): Promise<Reply> {
    const reply = await this.#answerOrError(incoming);
    if (this.#opened === undefined) return reply;
    const named = { [SITE_HEADER]: encodeURIComponent(this.#opened.site) };
    return { ...reply, headers: { ...reply.headers, ...named } };
  }

  async #answerOrError(incoming: Incoming): Promise<Reply> {
    try {
      const answer = await this.#calls.answer(incoming.gone, (until) => this.#ask(incoming, until));
      const isPacked = acceptsBrotli(incoming.header('accept-encoding'));
      const { bytes, encoding } = isPacked ? await pack(answer) : { bytes: answer };
      const type = { 'content-type': mediaTypeOf(answer) };
      return {
        status: 200,
        headers: encoding === undefined ? type : { ...type, 'content-encoding': encoding },
        body: bytes,
      };
    } catch (error) {
      return errorReply(error);
    }
  }

  async #ask(incoming: Incoming, signal: AbortSignal): Promise<Uint8Array> {
    if (this.#opened === undefined) throw unavailable('the site is starting');
    const { answer, site } = this.#opened;
    const identify = () =>
      this.#secrets.siteOf(incoming.header('authorization'), incoming.header(SITE_HEADER), site);
    const from = identify();
    const share = this.#budget.open(from);
    void incoming.ended.then(share.release);
    const body = await bodyOf(incoming, share, signal);
    const { answering } = await share.inTurn(async () => {
      signal.throwIfAborted();
      // Answers to earlier requests may have used up the room meanwhile.
      share.add(0);
      const question = await questionOf(incoming, body);
      if (question.buffer !== body?.bytes.buffer) share.add(question.length);
      signal.throwIfAborted();
      return { answering: answer(from, question, signal) };
    });
    const answered = await answering;
    if (answered.length > MAX_MESSAGE_BYTES) throw tooLarge('answer', MAX_MESSAGE_BYTES);
    // The secret may have been withdrawn while the request waited.
    identify();
    share.hold(answered.length);
    return answered;
  }
}

/** Undefined for `GET`. */
async function bodyOf(
  incoming: Incoming,
  share: Share,
  signal: AbortSignal,
): Promise<Body | undefined> {
  const { method, route } = incoming;
  if (method === 'GET') return undefined;
  if (method !== 'POST') throw wrongMethod(route === '/push' ? 'POST' : 'GET, POST');
  const reading = new AbortController();
  const watch = () => backgroundClock.after(STALL_MS, () => reading.abort(stalled()));
  let cancel = watch();
  const onChunk = (bytes: number) => {
    cancel();
    cancel = watch();
    share.add(bytes);
  };
  const leave = whenAborted(signal, () => reading.abort(signal.reason));
  try {
    return await incoming.read({ maxBytes: MAX_MESSAGE_BYTES, onChunk, signal: reading.signal });
  } finally {
    cancel();
    leave();
  }
}

async function questionOf(incoming: Incoming, body: Body | undefined): Promise<Uint8Array> {
  if (body === undefined) return questionOfGet(incoming.route, incoming.query);
  return questionOfPost(incoming.header('content-type'), await unpack(body, MAX_MESSAGE_BYTES));
}

function stalled(): HttpError {
  const text = `nothing of the body has arrived for ${STALL_MS} ms`;
  const headers = { connection: 'close' };
  return new HttpError(408, 'ERR_TIMEOUT', text, { headers, retryable: true });
}

// The server side of HttpCarrier, independent of the web framework: authenticates a request, reads
// and decompresses its body, calls the site's handler, and builds the response.

import type { SyncAnswer } from '../contracts/index.ts';
import { backgroundClock, whenAborted } from '../host/index.ts';
import {
  HttpError,
  type OutgoingResponse,
  RequestBudget,
  type Reservation,
  tooLarge,
  unavailable,
  wrongMethod,
} from '../http/common/index.ts';
import { acceptsBrotli, compress, decompress, MAX_MESSAGE_BYTES } from './compression.ts';
import { errorResponse } from './http-error.ts';
import type { EncodedBody, IncomingRequest } from './messages.ts';
import { OpenCalls } from './open-calls.ts';
import { mediaTypeOf, parseGet, parsePost } from './parse-request.ts';
import { type Secrets, SITE_HEADER } from './secrets.ts';

/** A request is rejected if no byte of its body arrives for this long. */
const STALL_MS = 60_000;

interface ServedSite {
  readonly site: string;
  readonly handler: SyncAnswer;
}

export class HttpResponder {
  readonly #secrets: Secrets;
  readonly #calls = new OpenCalls(() => unavailable('the site is closing'));
  readonly #budget = new RequestBudget();
  #opened: ServedSite | undefined;

  constructor(secrets: Secrets) {
    this.#secrets = secrets;
  }

  open(site: string, handler: SyncAnswer): void {
    this.#opened = { site, handler };
  }

  close(): void {
    this.#calls.close();
  }

  /** Never rejects: an error becomes an error response. */
  async respond(incoming: IncomingRequest): Promise<OutgoingResponse> {
    const response = await this.#responseOrError(incoming);
    if (this.#opened === undefined) return response;
    const named = { [SITE_HEADER]: encodeURIComponent(this.#opened.site) };
    return { ...response, headers: { ...response.headers, ...named } };
  }

  async #responseOrError(incoming: IncomingRequest): Promise<OutgoingResponse> {
    try {
      const body = await this.#calls.incoming(incoming.gone, (until) =>
        this.#handle(incoming, until),
      );
      const isCompressed = acceptsBrotli(incoming.header('accept-encoding'));
      const { bytes, encoding } = isCompressed ? await compress(body) : { bytes: body };
      const type = { 'content-type': mediaTypeOf(body) };
      return {
        status: 200,
        headers: encoding === undefined ? type : { ...type, 'content-encoding': encoding },
        body: bytes,
      };
    } catch (error) {
      return errorResponse(error);
    }
  }

  async #handle(incoming: IncomingRequest, signal: AbortSignal): Promise<Uint8Array> {
    if (this.#opened === undefined) throw unavailable('the site is starting');
    const { handler, site } = this.#opened;
    const identify = () =>
      this.#secrets.siteOf(incoming.header('authorization'), incoming.header(SITE_HEADER), site);
    const from = identify();
    const reservation = this.#budget.open(from);
    void incoming.ended.then(reservation.release);
    const body = await bodyOf(incoming, reservation, signal);
    const { pending } = await reservation.inTurn(async () => {
      signal.throwIfAborted();
      // Responses to earlier requests may have used up the budget in the meantime.
      reservation.add(0);
      const request = await parseRequest(incoming, body);
      if (request.buffer !== body?.bytes.buffer) reservation.add(request.length);
      signal.throwIfAborted();
      // The secret may have been revoked while the body arrived.
      identify();
      return { pending: handler(from, request, signal) };
    });
    const response = await pending;
    if (response.length > MAX_MESSAGE_BYTES) throw tooLarge('response', MAX_MESSAGE_BYTES);
    // The secret may have been revoked while the request waited.
    identify();
    reservation.hold(response.length);
    return response;
  }
}

/** Resolves with undefined for `GET` and `HEAD`. */
async function bodyOf(
  incoming: IncomingRequest,
  reservation: Reservation,
  signal: AbortSignal,
): Promise<EncodedBody | undefined> {
  const { method, route } = incoming;
  if (method === 'GET' || method === 'HEAD') return undefined;
  if (method !== 'POST') throw wrongMethod(route === '/push' ? 'POST' : 'GET, HEAD, POST');
  const reading = new AbortController();
  const watch = () => backgroundClock.after(STALL_MS, () => reading.abort(stalled()));
  let cancel = watch();
  const onChunk = (bytes: number) => {
    cancel();
    cancel = watch();
    reservation.add(bytes);
  };
  const unsubscribe = whenAborted(signal, () => reading.abort(signal.reason));
  try {
    return await incoming.read({ maxBytes: MAX_MESSAGE_BYTES, onChunk, signal: reading.signal });
  } finally {
    cancel();
    unsubscribe();
  }
}

async function parseRequest(
  incoming: IncomingRequest,
  body: EncodedBody | undefined,
): Promise<Uint8Array> {
  if (body === undefined) return parseGet(incoming.route, incoming.query);
  return parsePost(incoming.header('content-type'), await decompress(body, MAX_MESSAGE_BYTES));
}

function stalled(): HttpError {
  const text = `the request body has stalled for ${STALL_MS} ms`;
  return new HttpError(408, 'ERR_TIMEOUT', text, { connection: 'close' });
}

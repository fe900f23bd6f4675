// Carries questions and answers between sites by HTTP, for which proxies, load balancers and curl
// need no explanation.
import type { AskOptions, SyncAnswer, SyncCarrier } from '../contracts/index.ts';
import { CoxswainError } from '../errors.ts';
import { parsePeerAddress } from './address.ts';
import { MAX_MESSAGE_BYTES } from './compression.ts';
import { createFetchCaller } from './fetch-client.ts';
import { answerFetch } from './fetch-handler.ts';
import { Answering } from './http-responder.ts';
import type { Caller } from './messages.ts';
import { NodeCaller } from './node-client.ts';
import { createNodeHandler, type NodeHandler } from './node-handler.ts';
import { OpenCalls } from './open-calls.ts';
import { checkCarrierOptions, DEFAULT_PATH, type HttpCarrierOptions } from './options.ts';
import { Secrets } from './secrets.ts';
import { ask } from './send-request.ts';
import { checkSite } from './site-name.ts';

/**
 * Connects sites by HTTP. It has no server of its own: mount `handler` or `fetch` in the server of
 * the host, which may also be behind a proxy that ends TLS.
 *
 * The address of a site is the URL at which its carrier is mounted, such as
 * `https://us.example.org/api/sync`. Without a path, `https://us.example.org` means
 * `https://us.example.org/sync`.
 *
 * Each answer to `GET` is JSON, so people can look at what a site says:
 *
 * ```sh
 * curl -H "authorization: Bearer $SECRET" 'https://us.example.org/sync/pull?after=0&limit=10'
 * ```
 */
export class HttpCarrier implements SyncCarrier {
  readonly supports: SyncCarrier['supports'] = { maxMessageBytes: MAX_MESSAGE_BYTES };
  /**
   * Answers questions that a server of Node.js receives. Requests for other paths are for `next`,
   * or get status 404 when there is none.
   *
   * ```ts
   * createServer(carrier.handler).listen(8080);
   * ```
   *
   * In Express, both of these work, also after `express.json()`:
   *
   * ```ts
   * app.use(carrier.handler);
   * app.use('/sync', carrier.handler);
   * ```
   *
   * Fastify reads bodies before it calls a route, and refuses the type of these. So the routes need
   * a scope in which bodies are left alone:
   *
   * ```ts
   * app.register((scope, _options, done) => {
   *   scope.removeAllContentTypeParsers();
   *   scope.addContentTypeParser('*', (_request, _body, parsed) => parsed(null));
   *   for (const path of ['/sync', '/sync/*']) {
   *     scope.all(path, (request, reply) => {
   *       reply.hijack();
   *       carrier.handler(request.raw, reply.raw);
   *     });
   *   }
   *   done();
   * });
   * ```
   *
   * When it is mounted at another path, such as `/api/replication`, name the last part of it, or
   * all, in the option `path`. Fastify needs all.
   */
  readonly handler: NodeHandler;
  readonly #answering: Answering;
  readonly #asked = new OpenCalls(closed);
  readonly #caller: Caller;
  readonly #isInsecureAllowed: boolean;
  readonly #path: string;
  readonly #secrets = new Secrets();
  #site: string | undefined;

  /** Throws ERR_INVALID_OPTION. */
  constructor(options: HttpCarrierOptions) {
    checkCarrierOptions(options);
    const { fetch, insecure = false, path = DEFAULT_PATH, secrets } = options;
    this.#secrets.set(secrets);
    this.#answering = new Answering(this.#secrets);
    this.#caller = fetch === undefined ? new NodeCaller() : createFetchCaller(fetch);
    this.#isInsecureAllowed = insecure;
    this.#path = path;
    this.handler = createNodeHandler(path, (incoming) => this.#answering.reply(incoming));
  }

  /**
   * Answers questions that any other server receives, such as Hono, Bun or Deno:
   * `app.all('/sync/*', (context) => carrier.fetch(context.req.raw))`.
   */
  fetch(request: Request): Promise<Response> {
    return answerFetch(this.#path, request, (incoming) => this.#answering.reply(incoming));
  }

  /**
   * Replaces the option `secrets`, for example before `addPeer`. A secret that is left out stops
   * working at once. Throws ERR_INVALID_OPTION, and then changes nothing.
   *
   * ```ts
   * carrier.setSecrets({ us: [newSecret, oldSecret], asia: secretOfAsia });
   * ```
   */
  setSecrets(secrets: HttpCarrierOptions['secrets']): void {
    this.#secrets.set(secrets);
  }

  /** Throws ERR_INVALID_OPTION for an address that `ask` would refuse. */
  checkAddress(_site: string, address: string): void {
    parsePeerAddress(address, this.#isInsecureAllowed);
  }

  /** Questions that arrive earlier get status 503. */
  async open(site: string, answer: SyncAnswer): Promise<void> {
    checkSite('site', site);
    if (this.#site !== undefined) {
      const text = 'this HttpCarrier was opened before: create a new one for each engine';
      throw new CoxswainError('ERR_TRANSPORT', text);
    }
    this.#site = site;
    this.#answering.open(site, answer);
  }

  /**
   * Rejects with ERR_INVALID_OPTION, before anything is sent, for an address that is neither
   * `https:` nor on this machine, unless `insecure` is set.
   */
  async ask(
    site: string,
    address: string,
    question: Uint8Array,
    options: AskOptions,
  ): Promise<Uint8Array> {
    const self = this.#site;
    if (self === undefined) throw new CoxswainError('ERR_CLOSED', 'this HttpCarrier is not open');
    const url = parsePeerAddress(address, this.#isInsecureAllowed);
    const peer = { site, url, secrets: this.#secrets };
    const call = (until: AbortSignal) => ask(this.#caller, self, peer, question, until);
    return this.#asked.ask(url.href, options, call);
  }

  /**
   * Ends all questions in both directions. Other sites get status 503 from now on. The server
   * belongs to the host, who closes it.
   */
  async close(): Promise<void> {
    this.#answering.close();
    this.#asked.close();
    this.#caller.close();
  }
}

function closed(): CoxswainError {
  return new CoxswainError('ERR_CLOSED', 'this HttpCarrier was closed');
}

// The backend of a process that is not a member. It has no disk and no vote, and reaches members
// over HTTP.
import type { Server } from 'node:http';
import { type ClientWiring, createClient } from '../../client/internal.ts';
import type { Clock, Logger, WaitOptions } from '../../contracts/index.ts';
import type { CoxswainError } from '../../errors.ts';
import { formatAddress } from '../../host/index.ts';
import { Authenticator, OWN_USER, type SiteNames } from '../../http/internal.ts';
import type { KvProposer } from '../../kv/index.ts';
import type { Backend } from '../backend.ts';
import { workerAddresses } from '../cluster-addresses.ts';
import { Endpoints, type EndpointsParts } from '../endpoints.ts';
import { OpenLives } from '../keys/open-lives.ts';
import { closeServer, listenForHttp, takenPort } from '../member/ports.ts';
import type { WorkerSettings } from '../options/settings.ts';

const TAKEN =
  'another process has the port in COXSWAIN_HTTP, so this worker serves no probes and no metrics';
const GREETING_MS = 1000;
const OF_WORKER = "Send this worker's token as the bearer token.";

export class WorkerBackend implements Backend {
  readonly proposer: Backend['proposer'];
  readonly requestTimeoutMs: number | undefined;
  readonly feed: Backend['feed'];
  readonly clock: Clock;
  readonly logger: Logger;
  readonly addresses: readonly string[];
  readonly hasStoredState = false;
  readonly lives: OpenLives = new OpenLives();
  /** A worker has nothing that could stop it. */
  readonly fault: Promise<Error> = new Promise(() => undefined);
  readonly endpoints: Endpoints;
  readonly #client: ReturnType<typeof createClient>;
  /** From the options. A member of 0.8.0 does not name its site. */
  readonly #given: SiteNames;
  readonly #greeting: Promise<void>;
  #server: Server | undefined;
  #isClosing = false;

  /** Also opens the port in `http`. Rejects with ERR_INVALID_OPTION or ERR_TRANSPORT. */
  static async open(settings: WorkerSettings, wiring?: ClientWiring): Promise<WorkerBackend> {
    const { http, logger, mayBeTaken } = settings;
    const backend = new WorkerBackend(settings, wiring);
    try {
      if (http !== undefined) backend.endpoints.prepare();
      // The port alone must not keep a script from ending.
      backend.#server = (await listenForHttp(settings, backend.endpoints))?.unref();
    } catch (error) {
      if (!mayBeTaken || takenPort(error as CoxswainError) === undefined) {
        await backend.close();
        throw error;
      }
      logger.warn({ address: http && formatAddress(http) }, TAKEN);
    }
    await backend.#greeting;
    return backend;
  }

  /** Waits for no member. Throws ERR_INVALID_OPTION. */
  constructor(settings: WorkerSettings, wiring?: ClientWiring) {
    const { clock, connect, logger, peers, rereadToken, site } = settings;
    this.#client = createClient(connect, { ...(rereadToken && { rereadToken }), ...wiring });
    // Members take the calls of custom machines as well, which the client's types cannot say.
    this.proposer = this.#client as unknown as Backend['proposer'];
    this.requestTimeoutMs = connect.requestTimeoutMs;
    this.feed = this.#client.feed;
    this.clock = clock;
    this.logger = logger;
    this.#given = { site, peers };
    this.addresses = workerAddresses(connect);
    this.endpoints = new Endpoints({
      logger,
      node: () => undefined,
      isLive: () => true,
      // An outage of the cluster must not take every worker out of its load balancer.
      obstacle: () => (this.#isClosing ? 'this worker is closing' : undefined),
      sites: undefined,
      tokens:
        connect.token === undefined
          ? new Authenticator({}, clock, logger)
          : givenToken(this.#client),
      lives: this.lives,
      isMember: false,
    });
    // The first answer brings the revision at which watches begin. Calls report their own errors.
    this.#greeting = this.#client.greetEach({ timeoutMs: GREETING_MS }).then((isAnswered) => {
      if (!isAnswered) this.#client.ready({ timeoutMs: 10_000 }).catch(() => undefined);
    });
  }

  get isCaughtUp(): boolean {
    return this.#client.hasSeenLeader;
  }

  get knowsSite(): boolean {
    return this.#client.maxRequestBytes !== undefined;
  }

  get site(): string {
    return (this.#client.sites ?? this.#given).site;
  }

  get peers(): readonly string[] {
    return (this.#client.sites ?? this.#given).peers;
  }

  get maxCommandBytes(): number | undefined {
    return this.#client.maxRequestBytes;
  }

  ready(options: WaitOptions): Promise<void> {
    return this.#client.ready(options);
  }

  eachMember(): readonly KvProposer[] {
    return this.#client.eachMember();
  }

  scanChannel(): ReturnType<Backend['scanChannel']> {
    return this.#client.scanChannel();
  }

  beginClosing(): void {
    this.#isClosing = true;
    this.endpoints.closeStreams();
  }

  async close(): Promise<void> {
    await Promise.all([this.#client.close(), closeServer(this.#server)]);
  }
}

/** A worker knows no token but the one that it sends. */
function givenToken(client: ReturnType<typeof createClient>): EndpointsParts['tokens'] {
  return {
    bearerOf: ({ headers }) => (client.isOwnToken(headers.authorization) ? OWN_USER : undefined),
    explainRefusal: () => OF_WORKER,
    prepare: () => undefined,
    close: () => undefined,
  };
}

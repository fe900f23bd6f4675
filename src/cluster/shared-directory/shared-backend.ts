// The backend of a process that shares its folder with others. It is always a client of the member,
// over a socket in the folder, even while the member runs in this very process. So a takeover
// changes nothing above this file: calls are repeated in their session, which applies each once,
// and watches go on from their revisions.
import { resolve } from 'node:path';
import { createClient } from '../../client/internal.ts';
import type { Cancel, Clock, Logger, WaitOptions } from '../../contracts/index.ts';
import { systemClock, withDeadline } from '../../host/index.ts';
import { checkOptions, WAIT } from '../../lib/check-arguments.ts';
import { wasClosed } from '../../lib/error-helpers.ts';
import { handWrittenCalls, type UntypedCalls } from '../../machines/hosting/hand-written/calls.ts';
import type { Backend } from '../backend.ts';
import type { Cluster } from '../cluster.ts';
import { memberAddresses } from '../cluster-addresses.ts';
import { OpenLives } from '../keys/open-lives.ts';
import { LOCKS_GRACE_MS } from '../member/close-node.ts';
import type { HttpServer } from '../member/http-server.ts';
import { OBSTACLE_LOOK_MS } from '../member/member-proposer.ts';
import { closeServer } from '../member/ports.ts';
import type { ClusterSettings } from '../options/settings.ts';
import { checkStart } from './check-start.ts';
import { createProcessServer } from './process-server.ts';
import { SharedHandler } from './shared-handler.ts';
import { SharedProposer } from './shared-proposer.ts';
import { SocketFolder } from './socket-folder.ts';
import { Succession } from './succession.ts';

const GREETING_MS = 500;

export class SharedBackend implements Backend {
  readonly proposer: Backend['proposer'];
  readonly requestTimeoutMs: number | undefined;
  readonly feed: Backend['feed'];
  readonly clock: Clock;
  readonly logger: Logger;
  readonly addresses: readonly string[];
  readonly lives: OpenLives = new OpenLives();
  readonly site: string;
  readonly peers: readonly string[];
  readonly fault: Promise<Error>;
  readonly handWritten: readonly (readonly [name: string, calls: UntypedCalls])[];
  isCaughtUp = false;
  readonly #sockets: SocketFolder;
  readonly #succession: Succession;
  readonly #server: HttpServer;
  readonly #client: ReturnType<typeof createClient>;
  readonly #handler: SharedHandler;
  /** Aborts when no call may wait for a member any longer. */
  readonly #ending = new AbortController();
  #running: Promise<void> | undefined;
  #greeting: Promise<void> | undefined;
  /** A member from a later takeover has also stored what was written after the opening. */
  #heldAtOpening: Succession['held'];
  #isOpen = false;
  #isLive = true;
  readonly #fault = Promise.withResolvers<Error>();

  /** Resolves when a member runs, here or in another process, or when it is known why none does. */
  static async open(given: ClusterSettings): Promise<SharedBackend> {
    // A takeover may come after a `chdir`.
    const settings = { ...given, folder: resolve(given.folder ?? '') };
    await checkStart(settings);
    const backend = new SharedBackend(settings, await SocketFolder.open(settings.folder));
    try {
      if (settings.http !== undefined) backend.prepareHandler();
      await backend.#start();
      return backend;
    } catch (error) {
      await backend.close();
      throw error;
    }
  }

  private constructor(settings: ClusterSettings & { folder: string }, sockets: SocketFolder) {
    const { clock, logger, sites } = settings;
    const { requestTimeoutMs } = settings.node;
    const succession = new Succession(settings, sockets);
    const { holderPath } = sockets;
    const explain = ({ message }: Error) => `no answer from the member's socket: ${message}`;
    const url = { urls: 'http://localhost', requestTimeoutMs };
    this.requestTimeoutMs = requestTimeoutMs;
    this.#sockets = sockets;
    this.#succession = succession;
    this.#server = createProcessServer(succession);
    this.#client = createClient(url, { socket: { path: holderPath, explain } });
    this.#handler = new SharedHandler({
      settings,
      succession,
      holderPath,
      lives: this.lives,
      isLive: () => this.#isLive,
    });
    const proposer = new SharedProposer(this.#client, succession);
    const callers = { proposer, clock, defaultMs: requestTimeoutMs };
    this.handWritten = [...settings.factories.keys()].map((name) => [
      name,
      handWrittenCalls(name, callers),
    ]);
    // The member answers the commands of keys as a KvMachine does, which the types cannot say.
    this.proposer = proposer as unknown as Backend['proposer'];
    this.feed = this.#client.feed;
    this.clock = clock;
    this.logger = logger;
    this.addresses = memberAddresses(settings);
    this.site = sites.site;
    this.peers = sites.peers.map(({ site }) => site);
    this.fault = this.#fault.promise;
  }

  prepareHandler(): Cluster['handler'] {
    return this.#handler.prepare();
  }

  get hasStoredState(): boolean {
    return this.#succession.holding?.hasStoredState === true;
  }

  get replayedRevision(): number | undefined {
    return this.#heldAtOpening?.member?.replayedRevision;
  }

  get node(): Cluster['node'] {
    return this.#succession.held?.member?.node as Cluster['node'];
  }

  get sync(): Cluster['sync'] {
    return this.#succession.held?.member?.sites?.engine;
  }

  get maxCommandBytes(): number | undefined {
    return this.#client.maxRequestBytes;
  }

  async ready(options: WaitOptions): Promise<void> {
    checkOptions('ready', options, WAIT);
    const { signal, timeoutMs = Number.POSITIVE_INFINITY } = options;
    const succession = this.#succession;
    const why = () => `this member did not become ready: ${succession.obstacle}`;
    let cancelLook: Cancel | undefined;
    const isReady = () => {
      if (succession.wasPrepared && succession.holding?.stateObstacle === undefined) return true;
      this.#ending.signal.throwIfAborted();
      cancelLook?.();
      // The end of a repair changes no phase.
      if (succession.wasPrepared) {
        cancelLook = systemClock.after(OBSTACLE_LOOK_MS, () => succession.waits.look());
      }
      return undefined;
    };
    await succession.waits.until(isReady, why, { signal, timeoutMs }).finally(() => cancelLook?.());
    this.#greeting ??= this.#greet();
    await this.#greeting;
  }

  scanChannel(): ReturnType<Backend['scanChannel']> {
    return this.#client.scanChannel();
  }

  beginClosing(): void {
    const succession = this.#succession;
    if (succession.isClosing) return;
    succession.isClosing = true;
    this.#handler.beginClosing();
    // A member that has not become ready by now must not keep the host's requests waiting.
    if (!succession.wasPrepared) this.#endCalls(wasClosed('the cluster'));
    else if (succession.held !== undefined) void this.#closePortIfAlone();
  }

  async close(): Promise<void> {
    this.beginClosing();
    const deadline = {
      clock: systemClock,
      ms: LOCKS_GRACE_MS,
      late: () => wasClosed('the cluster'),
    };
    const releasing = () => this.#client.feed.beginClosing();
    // A lock that is not released expires.
    await withDeadline({ ...deadline, closing: this.#ending.signal }, releasing).catch(() => {});
    await this.#client.close();
    await this.#succession.stop();
    await this.#running;
    this.#succession.waits.close(wasClosed('the cluster'));
    await closeServer(this.#server);
    await this.#sockets.close();
    this.#isLive = false;
  }

  async #start(): Promise<void> {
    const succession = this.#succession;
    await this.#sockets.listen(this.#server);
    this.#server.on('error', (err) => this.logger.error({ err }, 'the shared socket failed'));
    this.#running = succession.run().catch((error: Error) => this.#fail(error));
    const isSettled = () => {
      this.#ending.signal.throwIfAborted();
      return succession.isSettled || undefined;
    };
    await succession.waits.until(isSettled, () => '', { timeoutMs: Number.POSITIVE_INFINITY });
    if (!succession.isStuck) await this.#greet();
    this.#ending.signal.throwIfAborted();
    this.#heldAtOpening = succession.held;
    this.#isOpen = true;
  }

  /** Learns the revision at which watches begin. Calls report their own errors. */
  async #greet(): Promise<void> {
    const { wasPrepared } = this.#succession;
    const [{ status }] = await Promise.allSettled([this.#client.ready({ timeoutMs: GREETING_MS })]);
    this.isCaughtUp ||= wasPrepared && status === 'fulfilled';
  }

  /** While other processes go on, the port in `http` goes on too, and is theirs in a moment. */
  async #closePortIfAlone(): Promise<void> {
    const others = await this.#succession.askOthers().catch(() => []);
    const { held } = this.#succession;
    const isAlone = others.every(({ isClosing }) => isClosing);
    // A member that takes no writes yet would never take those of the drain.
    if (isAlone && held?.phase === 'prepared') held.member?.beginClosing();
  }

  #fail(error: Error): void {
    if (this.#isOpen)
      this.logger.error({ err: error }, 'this process leaves the shared data directory');
    this.#isLive = false;
    this.#endCalls(error);
    this.#fault.resolve(error);
  }

  #endCalls(reason: Error): void {
    this.#ending.abort(reason);
    this.#succession.waits.look();
    void this.#client.close();
  }
}

// The backend of a process that is a member: it puts storage, transport, node, sites and HTTP
// together, and takes them apart again.
import type { Server } from 'node:http';
import { type BackedUpNode, type BackupSchedule, scheduleBackups } from '../../backups/index.ts';
import type { Clock, Logger, WaitOptions } from '../../contracts/index.ts';
import { type FolderLabel, readFolderLabel } from '../../disk/index.ts';
import { CoxswainError } from '../../errors.ts';
import { FileStorage } from '../../file/index.ts';
import { backgroundClock, HostMistakes } from '../../host/index.ts';
import {
  type ApiHandler,
  type ApiHandlerOptions,
  Authenticator,
  createHandler,
  type Lineage,
} from '../../http/index.ts';
import { KvMachine } from '../../kv/index.ts';
import { offerQueryFeed, type QueryFeed } from '../../machines/live-queries/index.ts';
import { MemoryNetwork, MemoryStorage } from '../../memory/index.ts';
import { defaultLimits, type NodeStatus, RaftNode } from '../../node/index.ts';
import { compressed, TcpTransport } from '../../tcp/index.ts';
import type { Backend } from '../backend.ts';
import { Endpoints } from '../endpoints.ts';
import { type CallerParts, handWrittenCalls, type UntypedCalls } from '../hand-written/calls.ts';
import { createMachines } from '../hand-written/create-machines.ts';
import { HandWrittenMachines } from '../hand-written/hand-written-machines.ts';
import { SelfCallGuard } from '../hand-written/self-calls.ts';
import { ClusterMachine } from '../machines/cluster-machine.ts';
import { processGauge } from '../machines/process-gauge.ts';
import type { ListedNode } from '../membership/reconciler.ts';
import { type ListedOptions, type StartedMember, startMember } from '../membership/start-member.ts';
import type { ClusterSettings } from '../options/check-options.ts';
import { stderrLogger } from '../options/stderr-logger.ts';
import { MachineFiles } from '../supervision/machine-files.ts';
import { guardMachine, Supervisor } from '../supervision/supervisor.ts';
import { Birth } from './birth.ts';
import { readBirthFile, writeBirthFile } from './birth-file.ts';
import { closeNode } from './close-node.ts';
import { loadSites } from './load-sites.ts';
import { machineStats } from './machine-stats.ts';
import { type MemberNode, MemberProposer } from './member-proposer.ts';
import { NOT_ADDED, nodeLogger } from './node-logger.ts';
import { checkMemberPort, closeServer, listenForHttp } from './ports.ts';
import { prepare } from './prepare.ts';
import { ProcessClaim } from './process-claim.ts';
import { serveMachines } from './serve-machines.ts';
import type { Sites } from './sites.ts';

const POLL_MS = 100;

export class MemberBackend implements Backend {
  readonly proposer: Backend['proposer'];
  readonly maxCommandBytes: number;
  readonly feed: KvMachine;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly site: string;
  readonly peers: readonly string[];
  readonly fault: Promise<Error>;
  readonly sites: Sites | undefined;
  readonly endpoints: Endpoints;
  /** The calls of the machines that are written by hand. */
  readonly handWritten: readonly (readonly [name: string, calls: UntypedCalls])[];
  hasStoredState = false;
  node: MemberNode | undefined;
  readonly #settings: ClusterSettings;
  readonly #claim: ProcessClaim;
  readonly #machine: ClusterMachine;
  readonly #files: MachineFiles | undefined;
  readonly #gate: MemberProposer;
  readonly #callers: CallerParts;
  readonly #queries: QueryFeed;
  readonly #stopping = new AbortController();
  #started: StartedMember<unknown> | undefined;
  #transport: ListedOptions['transport'] | undefined;
  #server: Server | undefined;
  #state: 'open' | 'closing' | 'stopped' = 'open';
  #backups: BackupSchedule | undefined;
  #backingUp: Promise<void> | undefined;
  #recording: Promise<void> | undefined;
  #lastFailure: Error | undefined;
  #supervisor: Supervisor | undefined;
  /** By machine: the commands that were edited since the last start. */
  #edited: ReadonlyMap<string, readonly string[]> = new Map();
  #label: FolderLabel | undefined;
  #lineage: Lineage | undefined;
  #reportFault: (fault: Error) => void = () => undefined;

  /** Resolves when the folder and the ports are open. It waits for no other member. */
  static async open(settings: ClusterSettings): Promise<MemberBackend> {
    const { isNamed, site } = settings.sites;
    const { kv, memoryBytes } = settings;
    const keys = await KvMachine.create(
      { ...kv, ...(isNamed && { site: `${site}@1` }) },
      { memoryBytes },
    );
    const handWritten = new HandWrittenMachines(await createMachines(settings.factories));
    const backend = new MemberBackend(settings, keys, handWritten, await loadSites(settings));
    try {
      await backend.#claim.take(() => backend.#start());
      return backend;
    } catch (error) {
      await backend.close();
      throw error;
    }
  }

  private constructor(
    settings: ClusterSettings,
    keys: KvMachine,
    handWritten: HandWrittenMachines,
    SitesClass: typeof Sites | undefined,
  ) {
    const { api, clock, folder, logger, machines, sites } = settings;
    const hasTokens = api.token !== undefined || api.tokens !== undefined;
    this.#settings = settings;
    this.#claim = new ProcessClaim(settings);
    this.#machine = new ClusterMachine(keys, machines, {
      clock,
      gauge: processGauge(settings.memoryBytes),
      handWritten,
      checksEachCommand: folder === undefined,
    });
    if (this.#machine.supported.length > 0) guardMachine(this.#machine);
    this.#files =
      folder === undefined ? undefined : new MachineFiles(folder, this.#machine, logger);
    this.#gate = new MemberProposer(clock, () => this.#explain(), settings.node.requestTimeoutMs);
    this.#queries = this.#machine.changes.feed(machines.keys(), this.#gate, clock);
    const { all } = handWritten;
    const proposer = all.length === 0 ? this.#gate : new SelfCallGuard(this.#gate, () => all);
    offerQueryFeed(proposer, this.#queries);
    this.#callers = { proposer, clock, defaultMs: settings.node.requestTimeoutMs };
    this.handWritten = all.map((each) => [
      each.name,
      handWrittenCalls(each.name, this.#callers, each),
    ]);
    // The machine answers the commands of keys as a KvMachine does, which the types cannot say.
    this.proposer = proposer as unknown as Backend['proposer'];
    this.maxCommandBytes = settings.node.limits?.maxCommandBytes ?? defaultLimits.maxCommandBytes;
    this.feed = keys;
    this.clock = clock;
    this.logger = logger;
    this.site = sites.site;
    this.sites = SitesClass && new SitesClass(settings, keys, this.proposer);
    this.peers = sites.peers.map(({ site }) => site);
    this.fault = new Promise((resolve) => {
      this.#reportFault = resolve;
    });
    this.endpoints = new Endpoints({
      node: () => this.node,
      isLive: () => this.#state !== 'stopped',
      obstacle: () => this.#obstacle(),
      sites: this.sites,
      backups: () => this.#backups,
      tokens: hasTokens
        ? new Authenticator(api, backgroundClock, new HostMistakes(logger))
        : undefined,
      isMember: true,
      inspected: { keys, showValues: settings.showValues, edit: settings.edit },
      machines:
        this.#machine.supported.length === 0
          ? undefined
          : { member: settings.self.id, read: () => machineStats(this.#machine, this.#supervisor) },
    });
  }

  ready(options: WaitOptions): Promise<void> {
    return this.#gate.ready(options);
  }

  beginClosing(): void {
    if (this.#state === 'open') this.#state = 'closing';
    this.endpoints.closeStreams();
    // A member that has not become ready by now must not keep the host's requests waiting.
    if (!this.#gate.isPrepared) this.#stop();
  }

  async close(): Promise<void> {
    this.beginClosing();
    this.#stop();
    const logged = (err: unknown) => this.logger.error({ err }, 'a part did not close');
    await this.#started?.node.catch(() => undefined);
    await this.#backingUp;
    await this.sites?.engine.close().catch(logged);
    if (this.node === undefined)
      await Promise.resolve()
        .then(() => this.#machine.memberEnded())
        .catch(logged);
    else {
      await closeNode(this.node, this.#machine, this.clock, {
        beforeHandover: () => this.#gate.closeSessions(),
        afterHandover: () => this.#supervisor?.close(),
      }).catch(logged);
    }
    await this.#files?.settled();
    await this.#recording?.catch(() => undefined);
    await closeServer(this.#server);
    this.#claim.release();
    this.#state = 'stopped';
  }

  /** Undefined until the member takes writes. */
  get status(): NodeStatus | undefined {
    return this.#gate.status();
  }

  /** Undefined while the member is ready. */
  get obstacle(): string | undefined {
    return this.#obstacle();
  }

  get machine(): Pick<ClusterMachine, 'handWritten' | 'versions'> {
    return this.#machine;
  }

  /**
   * Creates the handler for the processes that share the folder. Like the member's own code, they
   * can read as soon as there is a node. Undefined until then.
   */
  createSharingHandler(): ApiHandler | undefined {
    if (this.node === undefined) return undefined;
    const sharing = { untilWritable: (wait: WaitOptions) => this.#gate.untilWritable(wait) };
    const maxWatchers = Number.MAX_SAFE_INTEGER;
    return createHandler({ ...this.#served(this.node), sharing, maxWatchers });
  }

  #stop(): void {
    this.#stopping.abort();
    const details = { outcome: 'not-applied' } as const;
    this.#gate.close(new CoxswainError('ERR_CLOSED', 'the cluster was closed', details));
  }

  async #start(): Promise<void> {
    const settings = this.#settings;
    const { clock, folder, self, tcp } = settings;
    if (folder !== undefined) await checkMemberPort(settings, folder);
    if (folder !== undefined) this.#label = await readFolderLabel(folder);
    this.#edited = (await this.#files?.checkCode()) ?? this.#edited;
    this.#server = await listenForHttp(settings, this.endpoints);
    const birth = new Birth({
      keys: this.feed,
      recorded: folder === undefined ? undefined : await readBirthFile(folder),
      record: async (record) => {
        if (folder === undefined || this.#stopping.signal.aborted) return;
        this.#recording = writeBirthFile(folder, record);
        await this.#recording;
      },
      clock,
      logger: this.logger,
      signal: this.#stopping.signal,
    });
    let caughtUp: () => void = () => undefined;
    const writable = new Promise<void>((resolve) => {
      caughtUp = resolve;
    });
    const started = await startMember({
      ...settings,
      pollMs: POLL_MS,
      storage: folder === undefined ? new MemoryStorage() : await FileStorage.open(folder),
      createTransport: () => {
        const network = { clock, maxFrameBytes: tcp.maxFrameBytes };
        if (folder === undefined) return new MemoryNetwork(network).transport(self.id);
        const transport = new TcpTransport(tcp);
        return this.#settings.compression ? compressed(transport, { clock }) : transport;
      },
      openNode: (options) => this.#openNode(options, writable, caughtUp, birth),
      birthOf: birth.of,
      writable,
      machineVersions: this.#machine,
      signal: this.#stopping.signal,
    });
    this.#started = started;
    this.hasStoredState = started.hadData;
    started.node.catch((error: Error) => {
      this.logger.error({ err: error }, 'the member could not start');
      this.#fail(error);
    });
  }

  async #openNode(
    options: ListedOptions,
    writable: Promise<void>,
    caughtUp: () => void,
    birth: Birth,
  ): Promise<MemberNode & ListedNode> {
    const { clock, logger, sites } = this;
    const stateMachine = this.#machine;
    const forNode = nodeLogger(logger, this.#settings.listed.length);
    const own = { ...this.#settings.node, stateMachine, clock, logger: forNode };
    const node = await RaftNode.open({ ...options, ...own }).catch((error: unknown) => {
      throw withNameAdvice(error, this.#label, options.cluster);
    });
    this.node = node;
    offerQueryFeed(node, this.#queries);
    this.#transport = options.transport;
    this.#supervise(node, options, writable);
    node.on('fault', (error) => this.#fail(error));
    sites?.opened(node);
    this.#gate.opened(node);
    const { signal } = this.#stopping;
    const failed = (error: Error) => {
      this.#lastFailure = error;
    };
    const from = this.#label?.restoredFrom;
    const store = options.transport.incarnation ?? '';
    const restored = from === undefined ? undefined : { from, store };
    const settled = (lineage: Lineage | undefined) => {
      this.#lineage = lineage;
      caughtUp();
    };
    const parts = { node, keys: this.feed, engine: sites?.engine, restored, clock, logger, signal };
    const settleBirth = () => birth.settle(node as MemberNode & ListedNode, store);
    void prepare({ ...parts, settleBirth, caughtUp: settled, failed }).then((isDone) => {
      if (!isDone) return;
      this.#serveClients(node);
      this.#gate.prepared();
      this.#startBackups(node, options.transport.incarnation);
    });
    return node as MemberNode & ListedNode;
  }

  #supervise(node: MemberNode, { id, transport }: ListedOptions, caughtUp: Promise<void>): void {
    if (this.#machine.supported.length === 0) return;
    const files = this.#files;
    this.#supervisor = new Supervisor({
      self: id,
      node,
      keys: this.feed,
      machine: this.#machine,
      transport,
      archive: files,
      edited: this.#edited,
      versionsChanged: () => files?.record(),
      maxCommandBytes: this.maxCommandBytes,
      clock: this.clock,
      logger: this.logger,
      signal: this.#stopping.signal,
    });
    void this.#supervisor.run(caughtUp);
  }

  /**
   * The names have the incarnation of the store, so a member that bootstraps its cluster again
   * after it has lost its disk cannot push out the earlier backups. The id of the cluster would be
   * the same.
   */
  #startBackups(node: MemberNode, incarnation: string | undefined): void {
    const { backups, clock, logger } = this.#settings;
    if (backups === undefined) return;
    const prefix = `${node.id}_${incarnation}`;
    this.#backups = scheduleBackups({ ...backups, node: upToDate(node), prefix, clock, logger });
    this.#backingUp = this.#backups.run(this.#stopping);
  }

  #served(node: MemberNode): ApiHandlerOptions {
    const { all } = this.#machine.handWritten;
    const machines = serveMachines(this.#settings.machines, all, this.#callers);
    return { node, machine: this.feed, machines, logger: this.logger };
  }

  #serveClients(node: MemberNode): void {
    try {
      const own = { ...this.#served(node), lineage: this.#lineage };
      this.endpoints.serveClients(createHandler({ ...this.#settings.api, ...own }));
    } catch (error) {
      // The file of tokens has become unreadable since the options were checked.
      this.#fail(error as Error);
    }
  }

  #fail(error: Error): void {
    this.#state = 'stopped';
    // The host's logger may be silent, or may lose its buffer when the process ends.
    if (this.#settings.hasOwnLogger) stderrLogger.error({ err: error }, 'the member has stopped');
    if (error instanceof CoxswainError) this.#gate.close(error);
    this.#reportFault(error);
  }

  #obstacle(): string | undefined {
    if (this.#state !== 'open') return `this member is ${this.#state}`;
    if (!this.#gate.isPrepared) return this.#explain();
    const twins = this.#twins();
    if (twins !== undefined) return twins;
    const [other] = this.#transport?.inOtherClusters() ?? [];
    // Of two clusters with one list, at most one has a majority of it, and only that one may serve.
    const voters = other === undefined ? undefined : this.node?.status().voters;
    if (voters !== undefined && voters.length * 2 <= this.#settings.listed.length) {
      return `${other} is listed, but belongs to another cluster of this name`;
    }
    const canCommit = this.node?.metrics().health.cluster.canCommit === true;
    return canCommit ? undefined : 'no leader with a majority is known';
  }

  #twins(): string | undefined {
    const [twin] = this.#transport?.inTwinClusters() ?? [];
    return twin && `there are two clusters of one name: ${twin} has a folder from the other one`;
  }

  #explain(): string {
    const { node } = this;
    if (node === undefined) return this.#started?.discovery?.explain() ?? 'it is starting';
    const twins = this.#twins();
    if (twins !== undefined) return twins;
    if (this.#lastFailure === undefined) return 'it waits for a leader';
    return node.status().waitsToBeAdded ? NOT_ADDED : this.#lastFailure.message;
  }
}

/**
 * Catches up before each backup. A member that is cut off would otherwise store its old state under
 * new names, which would push out its other backups and keep `backup-overdue` from firing.
 */
function upToDate(node: MemberNode): BackedUpNode {
  return {
    status: () => node.status(),
    metrics: () => node.metrics(),
    backup: async (to, options) => {
      const query = { type: 'get', namespace: '.cluster', key: 'any' } as const;
      await node.read(query, { signal: options.signal });
      return node.backup(to, options);
    },
  };
}

/** The node knows only a hash of the name, and would advise a second recovery. */
function withNameAdvice(error: unknown, label: FolderLabel | undefined, name: string): unknown {
  const isWrongCluster = error instanceof CoxswainError && error.code === 'ERR_WRONG_CLUSTER';
  if (!isWrongCluster || label?.name === name) return error;
  const how = 'with the option name, --name or COXSWAIN_NAME';
  const message =
    label === undefined
      ? `${error.message}. If only the name is wrong, give the right one ${how}`
      : `the folder was restored as the cluster ${JSON.stringify(label.name)}, but was opened as ` +
        `${JSON.stringify(name)}. Give its name ${how}`;
  return new CoxswainError('ERR_WRONG_CLUSTER', message, { cause: error });
}

// One process on a host, from its start to its end: the member or the worker of `openCluster`.
import { setMaxListeners } from 'node:events';
import type { Cluster, ClusterOptions, OwnMachines } from '../../../../src/cluster/index.ts';
import {
  checkClusterOptions,
  checkWorkerOptions,
  MemberBackend,
  memberCluster,
  WorkerBackend,
  workerCluster,
} from '../../../../src/cluster/internal.ts';
import { dataDirectory } from '../../../../src/cluster/member/data-directory.ts';
import { FolderFiles } from '../../../../src/cluster/member/folder-files.ts';
import type { Logger, Storage, Transport } from '../../../../src/contracts/index.ts';
import { pause } from '../../../../src/host/index.ts';
import {
  type ListeningMember,
  MemoryEndpoint,
} from '../../../../src/testkit/cluster/memory-endpoint.ts';
import type { Random } from '../../../../src/testkit/simulator/plan/random.ts';
import type { Build } from '../application/shop.ts';
import type { Block } from '../history.ts';
import type { Fault } from '../plans/plan.ts';
import type { Environment } from './environment.ts';
import { EventLoop } from './event-loop.ts';
import { DATA, type HostDisk } from './host-disk.ts';
import { memberOptions } from './member-options.ts';

/** A host as a process sees it. */
interface ProcessHost {
  readonly id: string;
  readonly isMember: boolean;
  readonly build: Build;
  readonly disk: HostDisk;
  readonly offsetMs: number;
  readonly faults: readonly Fault[];
  readonly process: HostProcess | undefined;
}

export interface ProcessWorld extends Environment {
  readonly hosts: ReadonlyMap<string, ProcessHost>;
}

/** What a story gives one member, in place of the parts that all others have. */
export interface OwnParts {
  readonly options?: ClusterOptions;
  readonly memory?: typeof MEMORY;
  readonly openStorage?: (usual: () => Promise<Storage>) => Promise<Storage>;
  /** For a storage that is not in the data directory. */
  readonly hasStore?: (() => boolean) | undefined;
  readonly createTransport?: () => Transport;
}

const MEMORY = { heapBytes: 2 ** 32, totalBytes: 2 ** 33 };
/** The members share one heap, so its use says nothing about any of them. */
const UNUSED = { heapBytes: 0, totalBytes: 0 };

export class HostProcess implements ListeningMember {
  readonly world: ProcessWorld;
  readonly host: ProcessHost;
  readonly build: Build;
  readonly loop: EventLoop;
  /** Undefined until the process has opened. */
  cluster: Cluster<OwnMachines> | undefined;
  /** Also undefined for a worker. */
  backend: MemberBackend | undefined;
  isClosing = false;
  readonly #ending = new AbortController();
  #transport: Transport | undefined;
  #block: Block | undefined;

  constructor(world: ProcessWorld, host: ProcessHost, random: Random) {
    this.world = world;
    this.host = host;
    this.build = host.build;
    this.loop = new EventLoop(world.clock, () => host.offsetMs, random);
    setMaxListeners(0, this.ended);
  }

  get ended(): AbortSignal {
    return this.#ending.signal;
  }

  get api(): ListeningMember['api'] {
    return this.backend?.endpoints.api;
  }

  /** Rejects like `openCluster`. */
  async open(machines: OwnMachines, own: OwnParts = {}): Promise<Cluster<OwnMachines>> {
    const line = (level: keyof Logger) => (fields: object, message: string) => {
      if (!this.ended.aborted) this.world.logged(this.host.id, level, fields, message);
    };
    const logger = { debug() {}, info: line('info'), warn: line('warn'), error: line('error') };
    const common = { machines, logger, clock: this.loop };
    this.cluster = this.host.isMember
      ? await this.#openMember(common, own)
      : this.#openWorker(common);
    return this.cluster;
  }

  /** Ends the process as SIGKILL does: none of its timers fire, and none of its calls end. */
  end(): void {
    this.loop.end();
    this.#ending.abort();
    void this.#transport?.close();
  }

  wait(ms: number, signal?: AbortSignal): Promise<void> {
    return pause(this.loop, ms, signal);
  }

  block(cause: Block['cause'], ms: number): void {
    const { host, loop, world } = this;
    if (this.#block?.cause !== cause || loop.blockedMs === 0) {
      this.#block = { host: host.id, cause, startMs: loop.now(), endMs: loop.now() };
      world.history.blocks.push(this.#block);
    }
    loop.block(ms);
    this.#block.endMs = loop.now();
  }

  async #openMember(common: object, own: OwnParts): Promise<Cluster<OwnMachines>> {
    const { host, loop, world } = this;
    const options = { ...memberOptions(world, host.id, loop), ...common, ...own.options };
    const settings = { ...checkClusterOptions(options, {}), hasOwnLogger: false };
    const system = host.disk.mount(loop);
    const warn = (problem: string) => settings.logger.warn({}, problem);
    const { prepare, ...directory } = dataDirectory(DATA, settings, system);
    if (own.hasStore) await system.tree.makeFolders(DATA);
    this.backend = await MemberBackend.open(settings, {
      ...directory,
      ...(own.hasStore && { files: new FolderFiles(DATA, warn, system, own.hasStore) }),
      openStorage: () => own.openStorage?.(directory.openStorage) ?? directory.openStorage(),
      gauge: { limits: () => own.memory ?? MEMORY, used: () => UNUSED },
      apiClock: loop,
      occupy: (_, start) => prepare().then(start),
      createTransport: () => {
        this.#transport = loop.gate(own.createTransport?.() ?? world.network.transport(host.id));
        return this.#transport;
      },
    });
    return memberCluster(this.backend, settings);
  }

  #openWorker(common: object): Cluster<OwnMachines> {
    const urls = this.world.possibleMemberIds.map((id) => `http://${id}`);
    const settings = checkWorkerOptions({ ...common, urls, insecure: true }, {});
    if (settings === undefined) throw new Error('these are not the options of a worker');
    const endpointOf = (url: URL) => this.#endpointOf(url);
    return workerCluster(new WorkerBackend(settings, { clock: this.loop, endpointOf }), settings);
  }

  #endpointOf(url: URL): MemoryEndpoint {
    const { host, loop, world } = this;
    const other = () => world.hosts.get(url.hostname);
    const carry = (arrive: () => void) =>
      loop.after(world.setup.workerDelayMs?.() ?? world.network.delayMs[1], () => {
        if (host.faults.includes('isolate') || other()?.faults.includes('isolate')) return;
        loop.after(other()?.process?.loop.blockedMs ?? 0, arrive);
      });
    return new MemoryEndpoint(url, { clock: loop, carry, member: () => other()?.process });
  }
}

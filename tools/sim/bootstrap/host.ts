// A machine of a run: a disk, and processes that come and go on it. Each process starts as
// `openCluster` starts one, from its disk and a list of members.
import { ClusterMember } from '../../../src/cluster/member/cluster-member.ts';
import type { LogWrite, MemberId, Storage } from '../../../src/contracts/index.ts';
import type { CoxswainError } from '../../../src/errors.ts';
import type { KvMachine } from '../../../src/kv/index.ts';
import type { MemoryNetwork } from '../../../src/memory/index.ts';
import { MemoryDisk } from '../../../src/testkit/cluster/memory-disk.ts';
import { SimulatedDisk } from '../../../src/testkit/disk/index.ts';
import type { ManualClock } from '../../../src/testkit/manual-clock.ts';
import {
  type Node,
  OwnClock,
  openStorage,
  type SimulatedHost,
  simulatedHost,
} from '../disk/nodes/index.ts';
import { ELECTION_MS, HEARTBEAT_MS, type ListedPlan, REPLACE_AFTER_MS } from './plan.ts';
import { RoutedTransport } from './routed-transport.ts';

/** What a host needs from its run, and what it reports. */
export interface HostSite {
  readonly plan: ListedPlan;
  readonly clock: ManualClock;
  readonly network: MemoryNetwork;
  /** The list with which processes are started now. */
  readonly list: readonly MemberId[];
  resolve(id: MemberId): string;
  say(what: string, member: string, detail?: string): void;
  /** It logs that it bootstraps, joins, adds or replaces. */
  decides(host: Host): void;
  applied(host: Host, index: number, command: unknown): void;
  wrote(host: Host, batch: LogWrite): void;
  /** Its process did not start, or stopped by itself. */
  stopped(host: Host, error: CoxswainError): void;
}

interface HostProcess {
  readonly clock: OwnClock;
  readonly list: readonly MemberId[];
  host?: SimulatedHost;
  transport?: RoutedTransport;
  node?: Node;
  machine?: KvMachine;
}

export class Host {
  readonly id: MemberId;
  /** The id, with a number after it for a second process under that id. */
  readonly endpoint: string;
  /** The address that its own list has for it. */
  readonly address: string;
  /** The incarnation of its store. Undefined until a node has been opened on this disk. */
  store: number | undefined;
  /** It is never started again. */
  isRetired = false;
  /** The warnings of its present process. */
  warnings: string[] = [];
  process: HostProcess | undefined;
  readonly #site: HostSite;
  #disk: SimulatedDisk;
  #files = new MemoryDisk();
  /** Its own disk, while it runs on another one. */
  #unmounted: { readonly disk: SimulatedDisk; readonly files: MemoryDisk } | undefined;
  #starts = 0;

  constructor(site: HostSite, endpoint: string, address: string) {
    this.id = endpoint.charAt(0);
    this.endpoint = endpoint;
    this.#site = site;
    this.address = address;
    this.#disk = this.#newDisk();
  }

  get node(): Node | undefined {
    return this.process?.node;
  }

  /** True while its own disk is missing. */
  get isOtherInstance(): boolean {
    return this.#unmounted !== undefined;
  }

  get hasBirth(): boolean {
    return this.#files.files.has('birth.json');
  }

  start(): void {
    if (this.process !== undefined || this.isRetired) return;
    const process = { clock: new OwnClock(this.#site.clock), list: this.#site.list };
    this.process = process;
    this.warnings = [];
    this.#starts++;
    this.#run(process).catch((error) => this.#stopped(process, error));
  }

  /** Ends the process at once. In a power cut, data that was not synced can be lost. */
  end(cutsPower: boolean): void {
    this.process?.clock.end();
    this.process?.host?.end();
    void this.process?.transport?.close();
    this.process = undefined;
    if (cutsPower) this.#disk.cutPower();
    else this.#disk.kill();
  }

  loseDisk(): void {
    this.end(true);
    this.#disk = this.#newDisk();
    this.#files = new MemoryDisk();
    this.store = undefined;
  }

  /** Ends the process. The next one finds an empty disk. */
  unmount(): void {
    this.#unmounted = { disk: this.#disk, files: this.#files };
    this.loseDisk();
  }

  mount(): void {
    this.end(false);
    this.#disk = this.#unmounted?.disk ?? this.#disk;
    this.#files = this.#unmounted?.files ?? this.#files;
    this.#unmounted = undefined;
  }

  async #run(process: HostProcess): Promise<void> {
    const { plan } = this.#site;
    const self = { id: this.id, address: this.address };
    const disk = this.#disk;
    const warn = (_: object, message: string) => {
      this.warnings.push(message);
      this.#site.say('warns', this.endpoint, message);
      this.#site.decides(this);
    };
    process.host = simulatedHost(this.id, this.#files, {
      openStorage: async () => this.#watched(await openStorage(plan.storage, disk)),
      createTransport: () => this.#newTransport(process),
    });
    const settings = {
      name: 'keys',
      self,
      listed: process.list.map((id) => (id === this.id ? self : { id, address: id })),
      machines: new Map(),
      clock: process.clock,
      logger: { debug() {}, info: () => this.#site.decides(this), warn, error: warn },
      pollMs: HEARTBEAT_MS,
      replaceAfterMs: REPLACE_AFTER_MS,
      node: {
        checkInvariants: true,
        heartbeatMs: HEARTBEAT_MS,
        electionTimeoutMs: [ELECTION_MS, 2 * ELECTION_MS] as const,
        requestTimeoutMs: 2 * ELECTION_MS,
        snapshot: { everyEntries: plan.snapshotEvery, expansionFactor: 0, keepEntries: 3 },
        seed: this.#seed,
      },
    };
    const member = await ClusterMember.create(settings, process.host);
    process.machine = this.#watchedKeys(member.keys);
    await member.start({
      opened: (node) => {
        process.node = node as unknown as Node;
      },
      failed: (error) => {
        const stopped = () => this.#stopped(process, error as CoxswainError);
        // A first member whose id is taken prepares its store for joining while it closes.
        if (member.node === undefined) stopped();
        else member.node.once('closed', stopped);
      },
    });
  }

  #stopped(process: HostProcess, error: CoxswainError): void {
    if (this.process === process) this.#site.stopped(this, error);
  }

  #watchedKeys(machine: KvMachine): KvMachine {
    const apply = machine.apply.bind(machine);
    machine.apply = (command, context) => {
      this.#site.applied(this, context.index, command);
      return apply(command, context);
    };
    return machine;
  }

  #newTransport(process: HostProcess): RoutedTransport {
    const isCurrent = this.process === process;
    process.transport = new RoutedTransport({
      network: this.#site.network,
      // The promises of a process that has ended may still run, and must reach nobody.
      endpoint: isCurrent ? this.endpoint : `${this.endpoint} ended ${this.#starts}`,
      resolve: (id) => this.#site.resolve(id),
      opened: ({ incarnation }) => {
        if (this.process === process) this.store = Number.parseInt(incarnation, 16) || undefined;
      },
    });
    return process.transport;
  }

  #watched(storage: Storage): Storage {
    const { log } = storage;
    const write = log.write.bind(log);
    log.write = (batch) => {
      this.#site.wrote(this, batch);
      return write(batch);
    };
    return storage;
  }

  #newDisk(): SimulatedDisk {
    const { clock } = this.#site;
    // Calls that take time leave room for faults between a decision and its record.
    const hook = (call: { readonly name: string }, when: string) =>
      when === 'begin' && /sync/i.test(call.name)
        ? new Promise<void>((resolve) => void clock.after(2, resolve))
        : undefined;
    return new SimulatedDisk({ clock, hook, seed: this.#seed });
  }

  get #seed(): number {
    const host = 10 * (this.id.charCodeAt(0) - 97) + this.endpoint.length;
    return (this.#site.plan.seed % 1e9) * 1e5 + this.#starts * 100 + host;
  }
}

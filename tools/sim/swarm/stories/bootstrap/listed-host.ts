// A host whose processes start from a list. Two such hosts can claim the id of one member.
import type { LogWrite, MemberId, Storage } from '../../../../../src/contracts/index.ts';
import { whenAborted } from '../../../../../src/host/index.ts';
import { SimulatedDisk } from '../../../../../src/testkit/disk/index.ts';
import type { Random } from '../../../../../src/testkit/simulator/index.ts';
import { openStorage } from '../../../disk/nodes/index.ts';
import { Host } from '../../world/host.ts';
import { DATA, type HostDisk } from '../../world/host-disk.ts';
import type { HostProcess, OwnParts } from '../../world/host-process.ts';
import { memberOf } from '../../world/member-options.ts';
import type { World } from '../../world/world.ts';
import type { ListedPlan } from './plan.ts';
import { RoutedTransport } from './routed-transport.ts';

/** What a host needs from its run, and what it reports. */
export interface HostSite {
  readonly plan: ListedPlan;
  readonly world: World;
  readonly draw: Random;
  /** The list with which processes are started now. */
  readonly list: readonly MemberId[];
  resolve(id: MemberId): string;
  wrote(host: ListedHost, batch: LogWrite): void;
}

/** Syncs that take time leave room for faults between a decision and its record. */
const SYNC_MS = 2;

/** Its `id` is that of its member, with a number after it for a second host of that member. */
export class ListedHost extends Host {
  readonly member: MemberId;
  /** The address that its own list has for it. */
  readonly address: string;
  /** The incarnation of its store. Undefined until a node has been opened on this disk. */
  store: number | undefined;
  /** The list, the transport and the warnings of its latest process. */
  list: readonly MemberId[] = [];
  transport: RoutedTransport | undefined;
  warnings: string[] = [];
  readonly #site: HostSite;
  /** Holds the store, in the runs with LevelDB. */
  #levelDisk: SimulatedDisk | undefined;
  /** Its own disks, while it runs on others. */
  #unmounted: readonly [HostDisk, SimulatedDisk | undefined] | undefined;

  constructor(site: HostSite, id: string, address: string) {
    super(site.world, id, true);
    this.member = id.charAt(0);
    this.address = address;
    this.#site = site;
    this.loseDisk();
  }

  /** True while its own disk is missing. */
  get isOtherInstance(): boolean {
    return this.#unmounted !== undefined;
  }

  get hasBirth(): boolean {
    return this.disk.filesIn(`${DATA}/birth.json`).length > 0;
  }

  /** A twin cluster begins with a shorter list, and a restart from before may be due then. */
  override start(): void {
    if (this.#site.list.includes(this.member)) super.start();
  }

  override cutPower(random: Random): void {
    super.cutPower(random);
    this.#levelDisk?.cutPower();
  }

  loseDisk(): void {
    const { draw, plan, world } = this.#site;
    const sync = () => world.wait(SYNC_MS);
    this.replaceDisk();
    this.disk.delays.add(sync);
    this.store = undefined;
    if (plan.storage !== 'level') return;
    this.#levelDisk = new SimulatedDisk({
      clock: world.clock,
      hook: ({ name }, when) => (when === 'begin' && /sync/i.test(name) ? sync() : undefined),
      seed: draw.integer(0, 2 ** 30),
    });
  }

  /** Ends the process. The next one finds an empty disk. */
  unmount(): void {
    this.cutPower(this.#site.draw);
    this.#unmounted = [this.disk, this.#levelDisk];
    this.loseDisk();
  }

  mount(): void {
    this.kill();
    if (this.#unmounted !== undefined) [this.disk, this.#levelDisk] = this.#unmounted;
    this.#unmounted = undefined;
  }

  /** Is called once for each process, as it starts. */
  partsFor({ ended }: HostProcess): OwnParts {
    const { address, member } = this;
    const level = this.#levelDisk;
    this.list = this.#site.list;
    this.warnings = [];
    whenAborted(ended, () => level?.kill());
    const members = this.list.map((id) => ({ ...memberOf(id === member ? address : id), id }));
    return {
      options: { id: member, members, healFromPeers: false },
      openStorage: async (usual) =>
        this.#watched(await (level ? openStorage('level', level) : usual())),
      hasStore: level && (() => level.paths.includes(`${DATA}/vote`)),
      createTransport: () => this.#newTransport(),
    };
  }

  #newTransport(): RoutedTransport {
    const transport = new RoutedTransport({
      network: this.#site.world.network,
      endpoint: this.id,
      resolve: (id) => this.#site.resolve(id),
      opened: ({ incarnation }) => {
        this.transport = transport;
        this.store = Number.parseInt(incarnation, 16) || undefined;
      },
    });
    return transport;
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
}

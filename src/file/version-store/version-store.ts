// Stores keys with their versions on disk, for one process without a cluster, such as a device that
// works offline. It is a cluster of one member, so it has the same durability, checks and tools.
import type {
  LogPosition,
  Proposed,
  Proposer,
  ReadOptions,
  Storage,
  WaitOptions,
} from '../../contracts/index.ts';
import { type DiskSystem, type Files, tellingRoom } from '../../disk/index.ts';
import { checkObject } from '../../host/index.ts';
import {
  type KvAnswer,
  type KvCommand,
  KvMachine,
  type KvQuery,
  type KvResult,
  type KvSettings,
} from '../../kv/index.ts';
import { checkKnown } from '../../lib/check-arguments.ts';
import { MemoryNetwork } from '../../memory/index.ts';
import {
  type BackupTarget,
  type NodeStatus,
  RaftNode,
  type RaftNodeOptions,
  type SnapshotSettings,
} from '../../node/index.ts';

type KvNode = RaftNode<KvCommand, KvResult, KvQuery, KvAnswer>;

type NodeLimits = Pick<
  RaftNodeOptions<KvCommand, KvResult, KvQuery, KvAnswer>,
  'limits' | 'logger' | 'minFreeBytes' | 'requestTimeoutMs' | 'snapshot'
>;

/**
 * `limits`, `logger` and `requestTimeoutMs` are those of `RaftNode.open`. The defaults also suit
 * small disks.
 */
export interface VersionStoreOptions extends NodeLimits {
  /**
   * The name of the cluster whose only member this is. A directory that was filled by `recover`
   * opens with the name that was given there, if its `id` and `address` were `local`. Default
   * `versions`.
   */
  readonly cluster?: string;
  /** Writes are refused while the disk has less free space, in bytes. 0: never. Default 8 MiB. */
  readonly minFreeBytes?: number;
  /**
   * When to replace the log by a snapshot. Default: when the log is 4 MiB long, and as long as the
   * last snapshot. No log is kept beside it.
   */
  readonly snapshot?: Partial<SnapshotSettings>;
}

const OPTIONS = [
  'cluster',
  'limits',
  'logger',
  'minFreeBytes',
  'requestTimeoutMs',
  'snapshot',
  'system',
];

/**
 * Leaves room for the next snapshot. LevelDB also needs it to turn its journal into a table when it
 * opens.
 */
const MIN_FREE_BYTES = 8 * 1024 * 1024;
/** No log is kept beside a snapshot, because no other member could need it. */
const SNAPSHOTS = { everyBytes: 4 * 1024 * 1024, expansionFactor: 1, keepEntries: 0 };

/**
 * The part of the free space that the history may take. It is stored several times: in two
 * snapshots, and in the log, which needs room to be merged.
 */
const HISTORY_PART = 1 / 8;

const ID = 'local';
const CLUSTER = 'versions';
/**
 * After a restart the member waits for two heartbeats before it leads. It can be short, as there is
 * no other member.
 */
const HEARTBEAT_MS = 50;
/** To activate the given settings. */
const MAX_ATTEMPTS = 10;

/** How a storage opens a folder. */
export interface StorageKind<System extends DiskSystem> {
  /** Is used if the options have no `system`. */
  readonly system: DiskSystem;
  readonly open: (folder: string, options: { readonly system?: System }) => Promise<Storage>;
}

export interface OpenedVersionStore {
  readonly machine: KvMachine;
  readonly node: KvNode;
}

export async function openVersionStore<System extends DiskSystem>(
  folder: string,
  settings: Partial<KvSettings>,
  options: VersionStoreOptions & { readonly system?: System },
  kind: StorageKind<System>,
): Promise<OpenedVersionStore> {
  checkObject('options', options);
  checkKnown('', options, OPTIONS);
  const { cluster = CLUSTER, snapshot = {}, system, ...limits } = options;
  const { minFreeBytes = MIN_FREE_BYTES } = limits;
  checkObject('snapshot', snapshot);
  const checked = await KvMachine.create(settings);
  const { files } = system ?? kind.system;
  const before = await files.list(folder).catch((): readonly string[] => []);
  const storage = await kind.open(folder, system === undefined ? {} : { system });
  const isNew = !before.includes('vote');
  const machine = isNew ? await newMachine(checked, settings, files, folder) : checked;
  let opened: KvNode | undefined;
  const watched = tellingRoom(storage, (bytes) => {
    const isOpen = opened?.status().running === true;
    if (isOpen && minFreeBytes > 0) opened?.configure({ minFreeBytes: minFreeBytes + bytes });
  });
  const transport = new MemoryNetwork().transport(ID);
  const bootstrap = [{ id: ID, address: ID }];
  const identity = { cluster, id: ID, address: ID, bootstrap };
  const opening: Promise<KvNode> = RaftNode.open({
    ...identity,
    ...limits,
    stateMachine: machine,
    storage: watched,
    transport,
    heartbeatMs: HEARTBEAT_MS,
    electionTimeoutMs: [2 * HEARTBEAT_MS, 3 * HEARTBEAT_MS],
    minFreeBytes,
    snapshot: { ...SNAPSHOTS, ...snapshot },
  });
  const node = await opening.catch(async (error) => {
    // If an option is refused, the folder must not stay locked.
    await storage.close().catch(() => undefined);
    throw error;
  });
  opened = node;
  // There is no other member that could lead.
  node.campaign();
  return { machine, node };
}

/** What the stores have in common once they are open. */
export class VersionStore
  implements Proposer<KvCommand, KvResult, KvQuery, KvAnswer>, AsyncDisposable
{
  /** The option `machine` for `KvClient` and `VersionManager`, which `watch` needs. */
  readonly machine: KvMachine;
  readonly #node: KvNode;
  /** Resolves when the given settings are active. */
  readonly #begun: Promise<void>;

  protected constructor({ machine, node }: OpenedVersionStore) {
    this.machine = machine;
    this.#node = node;
    this.#begun = this.#adoptSettings();
  }

  async propose(command: KvCommand, options?: WaitOptions): Promise<Proposed<KvResult>> {
    await this.#begun;
    return this.#node.propose(command, options);
  }

  read(query: KvQuery, options?: ReadOptions): Promise<KvAnswer> {
    return this.#node.read(query, options);
  }

  /** The status of the member, with the id of its cluster. */
  status(): NodeStatus {
    return this.#node.status();
  }

  /** @internal */
  get owner(): Pick<KvNode['owner'], 'stores'> {
    return this.#node.owner;
  }

  /** Backs up everything into a new directory or a stream, as `RaftNode.backup` does. */
  backup(to: BackupTarget, options?: WaitOptions): Promise<LogPosition> {
    return this.#node.backup(to, options);
  }

  /** First replaces a long log by a snapshot, so that the next start is quick. */
  close(): Promise<void> {
    const close = () => this.#node.close();
    return this.#node.owner.prepareRestart()?.then(close) ?? close();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /**
   * Activates the given settings before the first write. The node would do that by itself, but
   * maybe too late: a version with the name of an earlier site would be refused by other sites.
   */
  async #adoptSettings(): Promise<void> {
    try {
      // The read is answered when everything in the folder has been applied.
      await this.#node.read({ type: 'get', namespace: ID, key: ID });
      // The node raises the version of the machine a moment later. Until then it refuses settings.
      const context = { machineVersion: this.machine.version, members: 1 };
      for (let attempt = 1; attempt <= MAX_ATTEMPTS; attempt++) {
        const command = this.machine.ownCommand(context);
        if (command === undefined) return;
        await this.#node.propose(command);
      }
    } catch {
      // The call that waits for this meets the same error.
    }
  }
}

/** `usual` is a machine with these settings. It proposes a `keepBytes` that fits the memory. */
async function newMachine(
  usual: KvMachine,
  settings: Partial<KvSettings>,
  files: Files,
  folder: string,
): Promise<KvMachine> {
  const room = await files.freeBytes(folder).catch(() => Number.POSITIVE_INFINITY);
  const part = Math.max(1, Math.floor(room * HISTORY_PART));
  const first = usual.ownCommand({ machineVersion: usual.version, members: 1 });
  const { keepBytes: fitting = part } = first?.type === 'configure' ? first.settings : {};
  const { keepBytes = Math.min(part, fitting) } = settings;
  return KvMachine.create({ ...settings, keepBytes });
}

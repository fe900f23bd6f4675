// The data directory of a member with the option `openStorage`.
//
// The storage may be anywhere, so a wrong URL can pair this directory with an empty storage, or
// with somebody else's. The directory therefore records its stores. It refuses any other store, and
// once it has had one, an empty storage may only rejoin a running cluster.
import { readdirSync } from 'node:fs';
import { basename, join } from 'node:path';
import type { LogWrite, Storage, StoredLog } from '../../contracts/index.ts';
import {
  CUSTOM_STORAGE,
  diskError,
  type FolderLabel,
  FolderStorage,
  hasCustomStorage,
  makeFolder,
  openCustomStorage,
  readFolderLabel,
  readStorageRecord,
  STORAGE_RECORD,
  treeSystem,
  UNFINISHED_RESTORE,
  unfinishedRestore,
  writeFolderLabel,
  writeStorageRecord,
} from '../../disk/index.ts';
import { CoxswainError } from '../../errors.ts';
import {
  BACKUP,
  decodeIdentity,
  incarnationText,
  isSameCluster,
  joinerClusterId,
  loadState,
  type StoreIdentity,
} from '../../formats/index.ts';
import { storeCall } from '../../host/index.ts';
import { assert } from '../../lib/assert.ts';
import { preloaded } from '../membership/start-member.ts';
import { checkStorageAbilities } from '../options/check-parts.ts';
import type { ClusterSettings } from '../options/settings.ts';
import { CustomErasure } from './custom-erasure.ts';
import type { DataDirectory } from './data-directory.ts';
import { FolderFiles } from './folder-files.ts';
import { OldFiles } from './old-files.ts';

type DirectorySettings = Pick<ClusterSettings, 'logger' | 'name' | 'node' | 'self'>;
type StorageOpener = NonNullable<ClusterSettings['openStorage']>;

const OF_BUILT_IN_STORAGE = ['vote', 'segments', 'damaged.partial'];
const SIGNS_OF_USE = [STORAGE_RECORD, 'birth.json', 'cluster.json'];
/** An operator creates this file to let a new data directory adopt a used storage. */
const ADOPT = 'adopt-storage';
/** The ancestor of a store that `recover` has filled without a data directory. */
const UNKNOWN_CLUSTER = '0'.repeat(16);
const GUIDE = 'coxswain/docs/guide/interfaces.md#changing-the-storage';

/** Throws ERR_STORE_FORMAT if the other kind of storage has used the data directory. */
export function checkStorageKind(folder: string, isCustom: boolean): void {
  if (!(isCustom ? hasAny(folder, OF_BUILT_IN_STORAGE) : hasCustomStorage(folder))) return;
  const problem = describeKind(folder);
  const message = `${folder} ${problem}. To change the storage, see ${GUIDE}`;
  throw new CoxswainError('ERR_STORE_FORMAT', message);
}

function describeKind(folder: string): string {
  if (!hasCustomStorage(folder)) {
    return hasAny(folder, ['log/CURRENT'])
      ? 'is a LevelStorage itself: restore it into a new directory, with openStorage in recover'
      : 'has the data of a member without the option openStorage: remove that option';
  }
  if (!hasAny(folder, OF_BUILT_IN_STORAGE)) {
    return 'belongs to a member with a custom storage: pass the option openStorage';
  }
  return (
    'has both a custom and a built-in storage, as after a start with a release before 0.6.0. If ' +
    'that start failed, move vote, segments and snapshots aside, and pass openStorage. If the ' +
    `member ran, move ${CUSTOM_STORAGE} and ${STORAGE_RECORD} aside, and leave out openStorage`
  );
}

export class CustomDirectory implements DataDirectory {
  readonly files: FolderFiles;
  readonly oldFiles: CustomErasure;
  readonly #folder: string;
  readonly #settings: DirectorySettings;
  readonly #open: StorageOpener;
  #stores: readonly string[] = [];
  #identity: StoreIdentity | undefined;
  #label: FolderLabel | undefined;
  /** The open storage, until the member takes it. */
  #prepared: Storage | undefined;

  constructor(folder: string, settings: DirectorySettings, open: StorageOpener) {
    this.#folder = folder;
    this.#settings = settings;
    this.#open = open;
    this.files = new FolderFiles(
      folder,
      this.#warn,
      treeSystem,
      () => this.#identity !== undefined,
    );
    this.oldFiles = new CustomErasure(new OldFiles(folder, treeSystem));
  }

  /** Locks the directory, and loads the storage. */
  readonly prepare = async (): Promise<void> => {
    const folder = this.#folder;
    await makeFolder(folder).catch((cause: unknown) => {
      throw diskError(`create ${folder}`, cause);
    });
    const lock = await treeSystem.lockFolder?.(folder);
    let storage: Storage | undefined;
    let closed: Promise<void> | undefined;
    const close = () => {
      closed ??= (async () => storage?.close())().finally(() => lock?.close());
      return closed;
    };
    try {
      if (hasAny(folder, [UNFINISHED_RESTORE])) throw unfinishedRestore(folder);
      await this.#readRecord();
      const hadFiles = this.#stores.length > 0 && hasStoreFiles(join(folder, CUSTOM_STORAGE));
      storage = await openCustomStorage(folder, this.#open).catch(this.#advise);
      checkStorageAbilities(storage, this.#settings.node);
      const stored = await this.#load(storage).catch(this.#advise);
      // A built-in storage has a vote file even while it is empty, and checks its files itself.
      const isBuiltIn = storage instanceof FolderStorage;
      if (stored.meta === undefined && hadFiles && !isBuiltIn) throw otherKind(folder);
      this.#warnOfOtherStore(stored);
      const watched = this.oldFiles.watch(preloaded(storage, stored), stored, isBuiltIn);
      const write = (batch: LogWrite) => this.#write(watched, batch);
      this.#prepared = { ...watched, log: { ...watched.log, write }, close };
    } catch (error) {
      await close().catch(() => undefined);
      throw error;
    }
  };

  readonly openStorage = async (): Promise<Storage> => {
    const storage = this.#prepared;
    assert(storage !== undefined, 'a custom storage is prepared, and then opened once');
    this.#prepared = undefined;
    return storage;
  };

  readonly readLabel = async (): Promise<FolderLabel | undefined> => this.#label;

  readonly bootstrapRefusal = (): string | undefined => {
    if (this.#identity !== undefined || !hasAny(this.#folder, SIGNS_OF_USE)) return undefined;
    return (
      `the storage from openStorage is empty, but ${this.#folder} shows that this member had ` +
      'data, so the member may only rejoin a running cluster. Check that openStorage opens the ' +
      'right storage, for example its database URL. If no member has the data, restore a backup'
    );
  };

  /** Closes a storage that the member has not taken. It never rejects. */
  readonly release = async (): Promise<void> => {
    const { logger } = this.#settings;
    await this.#prepared?.close().catch((err) => logger.error({ err }, 'a part did not close'));
  };

  async #readRecord(): Promise<void> {
    const { id } = this.#settings.self;
    const record = await readStorageRecord(this.#folder, this.#warn);
    this.#stores = record?.stores ?? [];
    if (record === undefined || record.id === id) return;
    const message = `${this.#folder} belongs to member ${record.id}, but was opened as ${id}`;
    throw new CoxswainError('ERR_WRONG_CLUSTER', `${message}. Check the options id and data`);
  }

  async #load({ log, snapshots }: Storage): Promise<StoredLog> {
    const stored = await storeCall('load', () => log.load());
    const identity = ArrayBuffer.isView(stored?.meta) ? decodeIdentity(stored.meta) : undefined;
    // Somebody else's log does not fit this member's snapshots, and would look damaged.
    if (identity !== undefined) this.#checkOwner(identity);
    const mayBeOwn = hasAny(this.#folder, [...SIGNS_OF_USE, ADOPT]);
    if (!mayBeOwn && wasUsed(identity, stored)) throw usedElsewhere(this.#folder);
    await loadState(stored, snapshots);
    this.#identity = identity;
    this.#label = identity && (await this.#labelOf(identity));
    return stored;
  }

  #checkOwner({ id, incarnation }: StoreIdentity): void {
    const { self } = this.#settings;
    const isKnown =
      this.#stores.length === 0 || this.#stores.includes(incarnationText(incarnation));
    if (id === self.id && isKnown) return;
    const owner = id === self.id ? `another member called ${id}` : `member ${id}`;
    const message =
      `the storage from openStorage belongs to ${owner}, not to member ${self.id} with the data ` +
      `directory ${this.#folder}. Check that openStorage opens the right storage, for example ` +
      'its database URL. A restored storage needs a new data directory';
    throw new CoxswainError('ERR_WRONG_CLUSTER', message);
  }

  /** Each of these can be right. But a wrong URL or path looks the same. */
  #warnOfOtherStore(stored: StoredLog): void {
    const [identity, latest] = [this.#identity, this.#stores.at(-1)];
    const warn = (text: string) => this.#warn(`the storage from openStorage ${text}`);
    if (latest === undefined) {
      if (!wasUsed(identity, stored)) return;
      warn(`has data, but ${this.#folder} has no record of that storage, and now adopts it`);
    } else if (identity === undefined) {
      warn('is empty, but this member had data. Unless that data is lost, check the database URL');
    } else if (incarnationText(identity.incarnation) !== latest) {
      const advice = 'return to the later storage, or empty this one';
      warn(`was replaced by a later one. If the cluster ignores this member, ${advice}`);
    }
  }

  async #labelOf({
    boot,
    clusterId,
    incarnation,
  }: StoreIdentity): Promise<FolderLabel | undefined> {
    const { name } = this.#settings;
    // Only the first store can be a restored one. A later store was filled by the other members.
    if (this.#stores.indexOf(incarnationText(incarnation)) > 0) return undefined;
    const found = await readFolderLabel(this.#folder, this.#warn);
    // Only `recover` makes a store that was never started. Its lost revisions must be skipped.
    const isRestored = boot === 0 && incarnation !== BACKUP;
    if (found || !isRestored || !isSameCluster(clusterId, joinerClusterId(name))) return found;
    const label = { name, restoredFrom: UNKNOWN_CLUSTER };
    await writeFolderLabel(this.#folder, label).catch((cause: unknown) => {
      throw diskError(`write to ${this.#folder}`, cause);
    });
    return label;
  }

  /**
   * A crash between the two writes must not lock the member out. Without a record, any store is
   * accepted, so the first record comes last. With a record, a new store has to be known first.
   */
  async #write({ log }: Storage, batch: LogWrite): Promise<void> {
    const store = batch.meta && incarnationText(decodeIdentity(batch.meta).incarnation);
    if (store === undefined || this.#stores.includes(store)) return log.write(batch);
    const isFirst = this.#stores.length === 0;
    const stores = [...this.#stores, store];
    if (isFirst) await log.write(batch);
    await writeStorageRecord(this.#folder, { id: this.#settings.self.id, stores });
    this.#stores = stores;
    if (!isFirst) await log.write(batch);
  }

  readonly #warn = (problem: string): void => this.#settings.logger.warn({}, problem);

  readonly #advise = (cause: CoxswainError): never => {
    const own = join(this.#folder, CUSTOM_STORAGE);
    const advice: Partial<Record<CoxswainError['code'], string>> = {
      ERR_STORE_LOCKED: `Each member needs a storage of its own, whose files belong in ${own}`,
      ERR_STORE_CORRUPT:
        'Check that openStorage opens the right storage, for example its database URL. A custom ' +
        'storage does not heal by itself. If it is damaged or lost, and a majority of members ' +
        `is running, move its data and ${own} aside, and start again. Otherwise restore a backup`,
    };
    const { code, message } = cause;
    if (advice[code] === undefined) throw cause;
    const text = `the storage from openStorage cannot be used: ${message}. ${advice[code]}`;
    throw new CoxswainError(code, text, { cause });
  };
}

/** Looks for the vote file of `LevelStorage` or `FileStorage`, and for snapshot files. */
function hasStoreFiles(directory: string): boolean {
  if (!treeSystem.tree.exists(directory)) return false;
  const paths = readdirSync(directory, { recursive: true, encoding: 'utf8' });
  return paths.some((path) => basename(path) === 'vote' || path.endsWith('.snapshot'));
}

/** No purge would reach the files of the earlier storage. */
function otherKind(folder: string): CoxswainError {
  const message =
    `the storage from openStorage is empty, but ${join(folder, CUSTOM_STORAGE)} has the files of ` +
    `another kind of storage. To change the storage, see ${GUIDE}`;
  return new CoxswainError('ERR_STORE_FORMAT', message);
}

/** False for a restored storage, and after a first start that ended before its record. */
function wasUsed(identity: StoreIdentity | undefined, stored: StoredLog): boolean {
  return identity !== undefined && identity.boot > 0 && stored.last?.index > 1;
}

function usedElsewhere(folder: string): CoxswainError {
  const message =
    `the storage from openStorage has data, but ${folder} is new, so the storage may belong to ` +
    'another deployment. Check the option data and the database URL. If the storage does belong ' +
    `to this member, create the empty file ${join(folder, ADOPT)}, and start again`;
  return new CoxswainError('ERR_WRONG_CLUSTER', message);
}

function hasAny(folder: string, names: readonly string[]): boolean {
  return names.some((name) => treeSystem.tree.exists(join(folder, name)));
}

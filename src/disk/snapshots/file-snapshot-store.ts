// Stores snapshots as plain files in one folder. A snapshot only appears there when all of it is
// durable, and a failed one leaves nothing behind.
import { isDeepStrictEqual } from 'node:util';
import type {
  SnapshotInfo,
  SnapshotSink,
  SnapshotStore,
  StoredSnapshot,
} from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { assert } from '../../lib/assert.ts';
import { loadChecksum } from '../../lib/checksum.ts';
import { inBlocks } from '../in-blocks.ts';
import type { Files, OpenFile } from '../system.ts';
import { untilAborted } from '../until-aborted.ts';
import { PartFile } from './part-file.ts';
import { headBytes, readPieces, type SnapshotPlace } from './snapshot-file.ts';
import { WholeSnapshots } from './whole-snapshots.ts';

const ID = /^[a-z0-9-]{1,120}$/;
const MAX_HEADER_BYTES = 128 * 1024;
const SYNC_BYTES = 8 * 1024 * 1024;
/**
 * The space to leave for the log while a snapshot is written: LevelDB writes tables of this length.
 */
const LOG_BYTES = 4 * 1024 * 1024;

export class FileSnapshotStore implements SnapshotStore {
  readonly #place: SnapshotPlace;
  readonly #whole: WholeSnapshots;
  #isSaving = false;
  /** The snapshot that is being received. */
  #part: PartFile | undefined;
  readonly #reading = new Set<OpenFile>();
  /** Calls that `close` waits for. */
  readonly #running = new Set<Promise<unknown>>();
  #closing: Promise<void> | undefined;

  /**
   * Creates the folder if it does not exist. A damaged snapshot does not prevent opening: `latest`
   * and `read` refuse it, and `prune` removes it.
   *
   * A file is synced whenever `syncBytes` were added to it, 8 MiB by default. So other files never
   * wait longer than that for the disk, and after a crash no more of a received snapshot has to be
   * sent again.
   */
  static async open(
    folder: string,
    files: Files,
    syncBytes: number = SYNC_BYTES,
  ): Promise<FileSnapshotStore> {
    const place = { folder, files, checksum: await loadChecksum(), syncBytes };
    return new FileSnapshotStore(place, await WholeSnapshots.open(place));
  }

  private constructor(place: SnapshotPlace, whole: WholeSnapshots) {
    this.#place = place;
    this.#whole = whole;
  }

  save(
    info: SnapshotInfo,
    chunks: AsyncIterable<Uint8Array>,
    signal: AbortSignal,
    reserveBytes: number = 0,
  ): Promise<StoredSnapshot> {
    return this.#run(async () => {
      assert(!this.#isSaving, 'one snapshot is saved at a time');
      this.#isSaving = true;
      try {
        const part = await PartFile.save(this.#place, checkedCopy(info, 0));
        return await this.#orNothing(part, async () => {
          const blocks = inBlocks(untilAborted(chunks, signal));
          for await (const block of blocks) {
            if (part.written > 0) await this.#leaveRoom(part.written, reserveBytes);
            await part.append(block);
          }
          return this.#whole.add(part);
        });
      } finally {
        this.#isSaving = false;
      }
    });
  }

  latest(): Promise<StoredSnapshot | undefined> {
    return this.#run(async () => this.#whole.latest());
  }

  async *read(id: string, fromByte: number = 0): AsyncGenerator<Uint8Array, void, undefined> {
    const { file, head, path } = await this.#run(async () => {
      const opened = await this.#whole.open(id);
      this.#reading.add(opened.file);
      return opened;
    });
    try {
      const from = headBytes(head.snapshot);
      yield* readPieces(file, path, from + fromByte, from + head.snapshot.bytes);
    } finally {
      await this.#letGo(file);
    }
  }

  receive(snapshot: StoredSnapshot): Promise<SnapshotSink> {
    return this.#run(async () => {
      const wanted = checkedCopy(snapshot, snapshot.bytes);
      let part = this.#part;
      if (part === undefined || !isDeepStrictEqual(part.snapshot, wanted)) {
        await this.#forget(part);
        part = await PartFile.receive(this.#place, wanted);
        this.#part = part;
      }
      return this.#sink(part);
    });
  }

  prune(keep: readonly string[]): Promise<void> {
    return this.#run(() => this.#whole.prune(keep));
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    await Promise.allSettled(this.#running);
    const part = this.#part;
    this.#part = undefined;
    await part?.suspend();
    for (const file of this.#reading) await this.#letGo(file);
  }

  async #letGo(file: OpenFile): Promise<void> {
    if (this.#reading.delete(file)) await file.close();
  }

  /**
   * Rejects with ERR_DISK_FULL if the snapshot would leave too little space for the log. A snapshot
   * can wait, but a member whose log cannot be written stops. On a small disk a snapshot may take
   * half of the free space beyond `reserveBytes`.
   */
  async #leaveRoom(written: number, reserveBytes: number): Promise<void> {
    const { files, folder } = this.#place;
    const free = await files.freeBytes(folder).catch(() => Number.POSITIVE_INFINITY);
    if (free - reserveBytes >= Math.min(LOG_BYTES, written)) return;
    const text = `could not write a snapshot to ${folder}: the log needs the last ${free} bytes`;
    throw new CoxswainError('ERR_DISK_FULL', text);
  }

  #run<T>(work: () => Promise<T>): Promise<T> {
    if (this.#closing !== undefined) return Promise.reject(failed('the snapshot store is closed'));
    const running = work();
    this.#running.add(running);
    const settled = () => void this.#running.delete(running);
    running.then(settled, settled);
    return running;
  }

  #sink(part: PartFile): SnapshotSink {
    const { bytes, id } = part.snapshot;
    const check = (): void => {
      if (this.#part !== part) throw failed(`snapshot ${id} is not being received`);
    };
    return {
      get received(): number {
        return part.written;
      },
      write: (piece) =>
        this.#run(async () => {
          check();
          const isTooLong = part.written + piece.length > bytes;
          if (isTooLong) throw failed(`snapshot ${id} is only ${bytes} bytes long`);
          await this.#orNothing(part, () => part.append(piece));
        }),
      read: async function* () {
        check();
        yield* part.read();
      },
      commit: () =>
        this.#run(async () => {
          check();
          const { written } = part;
          if (written !== bytes) {
            throw failed(`only ${written} of ${bytes} bytes of snapshot ${id} have arrived`);
          }
          await this.#orNothing(part, () => this.#whole.add(part));
          this.#part = undefined;
        }),
      discard: async () => {
        if (this.#part === part) await this.#run(() => this.#forget(part));
      },
    };
  }

  async #orNothing<T>(part: PartFile, work: () => Promise<T>): Promise<T> {
    try {
      return await work();
    } catch (cause) {
      await this.#forget(part);
      throw cause;
    }
  }

  async #forget(part: PartFile | undefined): Promise<void> {
    if (this.#part === part) this.#part = undefined;
    await part?.remove();
  }
}

/** Checks the id, which becomes the name of a file and may come from another member. */
function checkedCopy({ header, id, index, term }: SnapshotInfo, bytes: number): StoredSnapshot {
  assert(ID.test(id), `an id of a-z, 0-9 and -, and not ${JSON.stringify(id)}`);
  assert(header.length <= MAX_HEADER_BYTES, `a header of 128 KiB, and not ${header.length} bytes`);
  return { id, index, term, header: new Uint8Array(header), bytes };
}

function failed(message: string): CoxswainError {
  return new CoxswainError('ERR_STORE_FAILED', message);
}

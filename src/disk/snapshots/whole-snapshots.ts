// The complete snapshots of a folder, each in a file named after its id. They are also listed in
// memory, so that no snapshot is found before its name is durable.
import { join } from 'node:path';
import type { StoredSnapshot } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { diskError, isLost, readError } from '../disk-error.ts';
import { type PartFile, SAVING } from './part-file.ts';
import { type OpenSnapshot, openSnapshot, type SnapshotPlace } from './snapshot-file.ts';

const NAME = /^([a-z0-9-]{1,120})\.snapshot$/;

interface FoundSnapshot {
  readonly id: string;
  /** The snapshot, or the error if its file is damaged. */
  readonly snapshot: StoredSnapshot | CoxswainError;
  readonly arrival: number;
}

export class WholeSnapshots {
  readonly #place: SnapshotPlace;
  /** By id, in the order of their completion. */
  readonly #found: Map<string, FoundSnapshot['snapshot']>;
  #arrivals: number;

  /**
   * Creates the folder if it does not exist, and removes snapshots that a crash has left
   * incomplete.
   */
  static async open(place: SnapshotPlace): Promise<WholeSnapshots> {
    const { files, folder } = place;
    try {
      await files.makeFolder(folder);
      const found: FoundSnapshot[] = [];
      for (const name of await files.list(folder)) {
        const id = NAME.exec(name)?.[1];
        if (id !== undefined) found.push(await find(place, id));
        if (name.endsWith(SAVING)) await files.remove(join(folder, name));
      }
      // An earlier process may have renamed a file without making the new name durable.
      if (found.length > 0) await files.syncFolder(folder);
      return new WholeSnapshots(place, found);
    } catch (cause) {
      throw diskError(`open ${folder}`, cause);
    }
  }

  private constructor(place: SnapshotPlace, found: readonly FoundSnapshot[]) {
    const inOrder = found.toSorted((one, other) => one.arrival - other.arrival);
    this.#place = place;
    this.#found = new Map(inOrder.map(({ id, snapshot }) => [id, snapshot]));
    this.#arrivals = inOrder.at(-1)?.arrival ?? 0;
  }

  /** Throws if any snapshot is damaged, because that one may have been the latest. */
  latest(): StoredSnapshot | undefined {
    let latest: StoredSnapshot | undefined;
    for (const snapshot of this.#found.values()) {
      if (snapshot instanceof CoxswainError) throw snapshot;
      if (latest === undefined || snapshot.index >= latest.index) latest = snapshot;
    }
    return latest;
  }

  /** Rejects with ERR_COMPACTED if there is no such snapshot, or not any more. */
  async open(id: string): Promise<OpenSnapshot> {
    try {
      if (this.#found.has(id)) return await openSnapshot(this.#place, nameOf(id), id);
    } catch (cause) {
      // It may have been removed meanwhile.
      if (this.#found.has(id)) throw readError(`read snapshot ${id}`, cause);
    }
    throw new CoxswainError('ERR_COMPACTED', `snapshot ${id} does not exist any more`);
  }

  /** Completes a snapshot. It is listed once it is durable. */
  async add(part: PartFile): Promise<StoredSnapshot> {
    const { id } = part.snapshot;
    try {
      const snapshot = await part.finish(nameOf(id), ++this.#arrivals);
      // Deleting first moves it to the end of the map, even if the id was known before.
      this.#found.delete(id);
      this.#found.set(id, snapshot);
      return snapshot;
    } catch (cause) {
      // The file may have its final name already, and keep it after a crash. An earlier snapshot
      // with the same id stays.
      if (!this.#found.has(id)) await this.#remove([id]).catch(() => undefined);
      throw cause;
    }
  }

  /** Removes all other snapshots. Readers of a removed one can go on. */
  async prune(keep: readonly string[]): Promise<void> {
    const old = [...this.#found.keys()].filter((id) => !keep.includes(id));
    for (const id of old) this.#found.delete(id);
    if (old.length > 0) await this.#remove(old);
  }

  async #remove(ids: readonly string[]): Promise<void> {
    const { files, folder } = this.#place;
    try {
      for (const id of ids) await files.remove(join(folder, nameOf(id)));
      await files.syncFolder(folder);
    } catch (cause) {
      throw diskError(`remove snapshots from ${folder}`, cause);
    }
  }
}

async function find(place: SnapshotPlace, id: string): Promise<FoundSnapshot> {
  try {
    const { file, head } = await openSnapshot(place, nameOf(id), id);
    await file.close();
    return { id, snapshot: head.snapshot, arrival: head.arrival };
  } catch (cause) {
    if (!(cause instanceof CoxswainError) && !isLost(cause)) throw cause;
    return { id, snapshot: readError(`read ${join(place.folder, nameOf(id))}`, cause), arrival: 0 };
  }
}

function nameOf(id: string): string {
  return `${id}.snapshot`;
}

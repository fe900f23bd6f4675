// Which file has which name, and which changes of names a power cut can undo.
import { dirname } from 'node:path';
import type { Random } from '../simulator/index.ts';
import type { SimulatedFile } from './simulated-file.ts';

/** A change that happens as a whole or not at all. */
type DirectoryChange = readonly (readonly [path: string, file: SimulatedFile | undefined])[];

export class Names {
  #seen = new Map<string, SimulatedFile>();
  readonly #stored = new Map<string, SimulatedFile>();
  #unsynced: DirectoryChange[] = [];

  get paths(): Iterable<string> {
    return this.#seen.keys();
  }

  get(path: string): SimulatedFile | undefined {
    return this.#seen.get(path);
  }

  change(change: DirectoryChange): void {
    apply(change, this.#seen);
    this.#unsynced.push(change);
  }

  syncFolder(folder: string): void {
    const isIn = (change: DirectoryChange) => change.some(([path]) => dirname(path) === folder);
    for (const change of this.#unsynced.filter(isIn)) apply(change, this.#stored);
    this.#unsynced = this.#unsynced.filter((change) => !isIn(change));
  }

  /** Each change that was not synced survives or not, whatever became of the changes before it. */
  cutPower(random: Random): void {
    for (const change of this.#unsynced) if (random.chance(0.5)) apply(change, this.#stored);
    this.#unsynced = [];
    this.#seen = new Map(this.#stored);
    for (const file of new Set(this.#seen.values())) file.cutPower(random);
  }
}

function apply(change: DirectoryChange, names: Map<string, SimulatedFile>): void {
  for (const [path, file] of change) {
    if (file === undefined) names.delete(path);
    else names.set(path, file);
  }
}

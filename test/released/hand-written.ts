// The machine in the folder that make-hand-written.ts has written.
import { json } from 'node:stream/consumers';

export class Notes {
  readonly version = 2;
  #notes: unknown[] = [];
  #saved = 0;

  apply = (note: unknown, { machineVersion }: { machineVersion: number }) =>
    this.#notes.push([note, machineVersion]);
  query = () => this.#notes;
  digest = () => JSON.stringify(this.#notes);
  snapshot = () => this.#since(0);
  changesSince = () => this.#since(this.#saved);

  restore(chunks: AsyncIterable<Uint8Array>) {
    this.#notes = [];
    return this.restoreChanges(chunks);
  }

  async restoreChanges(chunks: AsyncIterable<Uint8Array>) {
    this.#notes.push(...((await json(chunks)) as unknown[]));
  }

  #since(start: number) {
    this.#saved = this.#notes.length;
    return Buffer.from(JSON.stringify(this.#notes.slice(start)));
  }
}

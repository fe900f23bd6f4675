// Two sets for negentropy's JavaScript reference, which is not on npm:
// github.com/hoytech/negentropy
import { createHash } from 'node:crypto';
import { createRequire } from 'node:module';
import { join, resolve } from 'node:path';
import type { ReconcileCost } from './row-types.ts';

/** What is used of its file js/Negentropy.js. */
interface Reference {
  readonly Negentropy: new (storage: Storage) => Party;
  readonly NegentropyStorageVector: new () => Storage;
}

interface Storage {
  insert(timestamp: number, id: Uint8Array): void;
  seal(): void;
}

interface Party {
  wantUint8ArrayOutput: boolean;
  initiate(): Promise<Uint8Array>;
  reconcile(
    message: Uint8Array,
  ): Promise<[next: Uint8Array | null, have: unknown[], need: unknown[]]>;
}

/** A version of a key. */
interface Element {
  readonly key: number;
  readonly id: Buffer;
}

export class NegentropyPair {
  readonly #reference: Reference;
  /** They are sorted once, so that each set is sealed fast. */
  readonly #elements: readonly Element[];
  readonly #target: Storage;

  constructor(checkout: string, keys: readonly number[]) {
    this.#reference = createRequire(import.meta.url)(
      resolve(join(checkout, 'js', 'Negentropy.js')),
    );
    this.#elements = keys.map((key) => elementOf(key, 1)).sort((a, b) => a.id.compare(b.id));
    this.#target = this.#setOf(this.#elements);
  }

  /** Compares the first keys with a set in which these keys were written since. */
  check(written: readonly number[]): Promise<ReconcileCost> {
    const replaced = new Set(written);
    const kept = this.#elements.filter(({ key }) => !replaced.has(key));
    const source = this.#setOf([...kept, ...written.map((key) => elementOf(key, 2))]);
    return measure(this.#reference, source, this.#target, written.length);
  }

  #setOf(elements: readonly Element[]): Storage {
    const set = new this.#reference.NegentropyStorageVector();
    // All have the same time, as keys have no order in which they were written.
    for (const { id } of elements) set.insert(0, id);
    set.seal();
    return set;
  }
}

function elementOf(key: number, version: number): Element {
  return { key, id: createHash('sha256').update(`${key} ${version}`).digest() };
}

async function measure(
  { Negentropy }: Reference,
  source: Storage,
  target: Storage,
  differences: number,
): Promise<ReconcileCost> {
  const [asked, asking] = [new Negentropy(source), new Negentropy(target)];
  for (const party of [asked, asking]) party.wantUint8ArrayOutput = true;
  const startMs = performance.now();
  const start = process.cpuUsage();
  let [bytes, roundTrips, found] = [0, 0, 0];
  let message: Uint8Array | null = await asking.initiate();
  while (message !== null) {
    const [answer] = await asked.reconcile(message);
    if (answer === null) throw new Error('negentropy has no answer');
    bytes += message.length + answer.length;
    roundTrips++;
    const [next, , need] = await asking.reconcile(answer);
    found += need.length;
    message = next;
  }
  const { system, user } = process.cpuUsage(start);
  if (found !== differences) throw new Error(`negentropy found ${found} of ${differences}`);
  const cpuMs = (system + user) / 1000;
  return { bytes, headerBytes: 0, roundTrips, cpuMs, ms: performance.now() - startMs };
}

// Pinned versions, which stay readable after compaction: releases, for example, or versions for an
// audit. They are stored apart from the history, which therefore has no gaps, and no other code
// needs to know about pins.
import type { Version } from '../../versions/index.ts';
import type { Pin } from './records.ts';
import { heapBytesOf, textBytes } from './rows/object-bytes.ts';
import { lengthOf } from './rows/parted-version.ts';
import type { StateHash } from './state-hash.ts';

export class Pins {
  readonly #hash: StateHash;
  /** By the name of the key, then by version number. */
  readonly #pins = new Map<string, Map<number, Pin>>();
  #size = 0;
  /** An estimate, without the contents. */
  heapBytes = 0;
  contentBytes = 0;
  /** True if a pin was added or removed since the last snapshot. */
  hasChanged = false;

  constructor(hash: StateHash) {
    this.#hash = hash;
  }

  get size(): number {
    return this.#size;
  }

  get(name: string, number: number): Version | undefined {
    return this.#pins.get(name)?.get(number)?.version;
  }

  has(name: string): boolean {
    return this.#pins.has(name);
  }

  /** The pinned versions of a key, the newest first. */
  of(name: string): readonly Version[] {
    const pins = [...(this.#pins.get(name)?.values() ?? [])];
    return pins.map(({ version }) => version).sort((a, b) => b.version - a.version);
  }

  /** `checksum` is explained at `StateHash.version`. */
  put(name: string, pin: Pin, checksum?: string): void {
    this.delete(name, pin.version.version);
    const pins = this.#pins.get(name) ?? new Map<number, Pin>();
    this.#pins.set(name, pins.set(pin.version.version, pin));
    this.#hash.pin(1, name, pin, checksum);
    this.#count(1, pin);
  }

  delete(name: string, number: number): boolean {
    const pins = this.#pins.get(name);
    const pin = pins?.get(number);
    if (pins === undefined || pin === undefined) return false;
    pins.delete(number);
    if (pins.size === 0) this.#pins.delete(name);
    this.#hash.pin(-1, name, pin);
    this.#count(-1, pin);
    return true;
  }

  all(): readonly Pin[] {
    return [...this.#pins.values()].flatMap((pins) => [...pins.values()]);
  }

  #count(sign: 1 | -1, { tag, version }: Pin): void {
    this.hasChanged = true;
    this.#size += sign;
    this.heapBytes += sign * (heapBytesOf(version) + textBytes(tag));
    this.contentBytes += sign * (lengthOf(version) ?? 0);
  }
}

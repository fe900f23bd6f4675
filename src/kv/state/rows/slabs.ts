// Memory for rows, outside the heap: a log-structured allocator. Rows are appended to slabs and
// never change, so a snapshot that holds the list of slabs can read them later, whatever was freed
// or moved since. Compaction moves the live rows out of the emptiest slab, and drops it.
import { assert } from '../../../lib/assert.ts';

const MIN_SLAB_BYTES = 8 * 1024;
const MAX_SLAB_BYTES = 256 * 1024;
/** An address has 16 bits for the slab, and 16 for the offset in multiples of this. */
export const ALIGNMENT = 4;
export const OFFSET_BITS = 16;
export const OFFSET_MASK = 0xffff;
const MAX_SLABS = 0x1_0000;
/** Compaction starts when the garbage exceeds this share of the live bytes. */
const MAX_GARBAGE_SHARE = 1 / 8;
/** Limits the bytes that one call of `compact` scans, so that it does not delay a command. */
const MAX_SCANNED_BYTES = 4 * 1024 * 1024;

/** Each row begins with its owner (u32) and its length (u16). */
export const OWNER = 0;
export const LENGTH = 4;
/** The owner of a row that is garbage. */
const FREED = 0xffff_ffff;

export class Slab {
  readonly memory: ArrayBuffer;
  readonly bytes: Buffer;
  readonly view: DataView;
  used = 0;
  live = 0;

  /** A slab on given memory lets a cursor read the rows of a snapshot where they are. */
  constructor(memory: number | ArrayBuffer) {
    this.memory = typeof memory === 'number' ? new ArrayBuffer(memory) : memory;
    this.bytes = Buffer.from(this.memory);
    this.view = new DataView(this.memory);
  }
}

function slabOf(address: number): number {
  return address >>> OFFSET_BITS;
}

function offsetOf(address: number): number {
  return (address & OFFSET_MASK) * ALIGNMENT;
}

export class Slabs {
  /** By number. A slab that was dropped leaves a gap, until its number is reused. */
  readonly all: (Slab | undefined)[] = [new Slab(0)];
  readonly #unusedNumbers: number[] = [];
  /** The number of the slab to which rows are appended. */
  #open = 0;
  #liveBytes = 0;
  /** The garbage in all slabs but the open one. */
  #garbageBytes = 0;

  get liveBytes(): number {
    return this.#liveBytes;
  }

  /** Returns the address of a new row. */
  allocate(owner: number, length: number): number {
    const bytes = aligned(length);
    let slab = this.#slab(this.#open);
    if (slab.used + bytes > slab.bytes.length) slab = this.#openNext(bytes);
    const at = slab.used;
    slab.view.setUint32(at + OWNER, owner, true);
    slab.view.setUint16(at + LENGTH, length, true);
    slab.used += bytes;
    slab.live += bytes;
    this.#liveBytes += bytes;
    return this.#open * MAX_SLABS + at / ALIGNMENT;
  }

  free(address: number): void {
    const number = slabOf(address);
    const slab = this.#slab(number);
    const bytes = aligned(slab.view.getUint16(offsetOf(address) + LENGTH, true));
    slab.view.setUint32(offsetOf(address) + OWNER, FREED, true);
    slab.live -= bytes;
    this.#liveBytes -= bytes;
    if (number === this.#open) return;
    this.#garbageBytes += bytes;
    if (slab.live === 0) this.#drop(number);
  }

  get needsCompaction(): boolean {
    return this.#garbageBytes > this.#liveBytes * MAX_GARBAGE_SHARE + MIN_SLAB_BYTES;
  }

  /** Reclaims some garbage. `moved` gets the owner and the new address of each row that moves. */
  compact(moved: (owner: number, address: number) => void): void {
    for (let scanned = 0; this.needsCompaction && scanned < MAX_SCANNED_BYTES;) {
      const number = this.#emptiest();
      const { memory, used, view } = this.#slab(number);
      for (let at = 0; at < used; at += aligned(view.getUint16(at + LENGTH, true))) {
        const owner = view.getUint32(at + OWNER, true);
        if (owner === FREED) continue;
        const row = new Uint8Array(memory, at, view.getUint16(at + LENGTH, true));
        const address = this.allocate(owner, row.length);
        this.#slab(slabOf(address)).bytes.set(row, offsetOf(address));
        moved(owner, address);
      }
      this.#drop(number);
      scanned += used;
    }
  }

  #slab(number: number): Slab {
    return this.all[number] as Slab;
  }

  /** Slabs grow with the state, so that a machine with a few keys stays small. */
  #openNext(neededBytes: number): Slab {
    const closed = this.#open;
    const { live, used } = this.#slab(closed);
    this.#garbageBytes += used - live;
    if (live === 0) this.#drop(closed);
    this.#open = this.#unusedNumbers.pop() ?? this.all.length;
    assert(this.#open < MAX_SLABS, 'the rows of a KvMachine fit into 16 GiB');
    const wanted = Math.max(MIN_SLAB_BYTES, aligned(this.#liveBytes >>> 3), neededBytes);
    const slab = new Slab(this.#liveBytes > 8 * MAX_SLAB_BYTES ? MAX_SLAB_BYTES : wanted);
    this.all[this.#open] = slab;
    return slab;
  }

  #emptiest(): number {
    let emptiest = 0;
    let lowestShare = 1;
    for (let number = 0; number < this.all.length; number++) {
      const slab = this.all[number];
      if (slab === undefined || number === this.#open) continue;
      if (slab.live / slab.used >= lowestShare) continue;
      emptiest = number;
      lowestShare = slab.live / slab.used;
    }
    return emptiest;
  }

  #drop(number: number): void {
    const { live, used } = this.#slab(number);
    this.#liveBytes -= live;
    this.#garbageBytes -= used - live;
    this.all[number] = undefined;
    this.#unusedNumbers.push(number);
  }
}

function aligned(bytes: number): number {
  return (bytes + ALIGNMENT - 1) & -ALIGNMENT;
}

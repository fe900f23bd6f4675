// The latest patches of one machine, which are a part of its replicated state. In a snapshot, each
// is a block of JSON.
import { frameError } from '../../lib/bytes.ts';
import { foldValue } from '../values/fold-value.ts';

/** @internal */
export interface PatchRecord {
  /** Counts the patches of its machine. */
  readonly id: number;
  /** Its entry, the time of day, and the version of the machine. */
  readonly index: number;
  readonly atMs: number;
  readonly version: number;
  readonly by: string;
  readonly reason: string;
  readonly path: string;
  /** In typed JSON. Undefined: the path did not exist before, or does not exist afterwards. */
  readonly old?: string | undefined;
  readonly value?: string | undefined;
  /** The id of the patch that it has undone. */
  readonly undoes?: number | undefined;
  /** The length of the array from which it has deleted an item, afterwards. */
  readonly length?: number | undefined;
  /** If the patch had a guard: the digest of the rest of its item, which an undo checks. */
  readonly around?: string | undefined;
  /** A purge has removed the values, and has emptied the path and the reason. */
  readonly isPurged?: true;
}

const MAX_PATCHES = 1000;
const MAX_PATCH_LOG_BYTES = 8 * 1024 * 1024;

interface PatchBlock {
  readonly id: number;
  readonly undoes: number | undefined;
  readonly bytes: Buffer;
  readonly hash: number;
}

export class PatchLog {
  /** The oldest comes first. */
  readonly #blocks: PatchBlock[] = [];
  #hash = 0;
  #heapBytes = 0;

  /** 0 if the machine was never patched. */
  get lastId(): number {
    return this.#blocks.at(-1)?.id ?? 0;
  }

  get digest(): string {
    return `${this.lastId}-${this.#blocks.length}-${(this.#hash >>> 0).toString(16)}`;
  }

  get heapBytes(): number {
    return this.#heapBytes;
  }

  get(id: number): PatchRecord | undefined {
    const block = this.#blocks[id - (this.#blocks[0]?.id ?? 0)];
    return block && JSON.parse(block.bytes.toString());
  }

  /** The id of the patch that has undone this one. It is later, so it is kept at least as long. */
  undoOf(id: number): number | undefined {
    return this.#blocks.find(({ undoes }) => undoes === id)?.id;
  }

  add({ undoes, ...patch }: Omit<PatchRecord, 'id'>): number {
    const id = this.lastId + 1;
    this.#keep(id, Buffer.from(JSON.stringify({ id, ...patch, undoes })));
    return id;
  }

  /** Keeps of each patch only who has made it, and when. */
  blank(): void {
    this.#hash = 0;
    this.#heapBytes = 0;
    for (const { bytes } of this.#blocks.splice(0)) {
      const { atMs, by, id, index, undoes, version }: PatchRecord = JSON.parse(bytes.toString());
      const left = { id, index, atMs, version, by, reason: '', path: '', isPurged: true, undoes };
      this.#keep(id, Buffer.from(JSON.stringify(left)));
    }
  }

  view(): Iterable<Uint8Array> {
    return this.#blocks.map(({ bytes }) => bytes);
  }

  /** Adds a block of a view. Throws ERR_FRAME. */
  load(block: Buffer): void {
    const [, id] = /^\{"id":(\d+),/.exec(block.toString('latin1', 0, 32)) ?? [];
    if (id === undefined) throw frameError('a patch of a defined machine is malformed');
    this.#keep(Number(id), block);
  }

  #keep(id: number, block: Buffer): void {
    // The block may be a view of a buffer that is much longer.
    const bytes = Buffer.from(new Uint8Array(block).buffer);
    const hash = foldValue(0, bytes);
    // It is the last field. In a text, the quotes would be escaped.
    const [, undone] = /,"undoes":(\d+)\}$/.exec(bytes.subarray(-32).toString('latin1')) ?? [];
    this.#blocks.push({ id, undoes: undone === undefined ? undone : Number(undone), bytes, hash });
    this.#hash = (this.#hash + hash) | 0;
    this.#heapBytes += bytes.length;
    while (this.#blocks.length > MAX_PATCHES || this.#heapBytes > MAX_PATCH_LOG_BYTES) {
      const oldest = this.#blocks.shift();
      this.#hash = (this.#hash - (oldest?.hash ?? 0)) | 0;
      this.#heapBytes -= oldest?.bytes.length ?? 0;
    }
  }
}

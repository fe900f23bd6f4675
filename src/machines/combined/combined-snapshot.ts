// The snapshot of a combined machine: the snapshots of its parts, one after another.
//
// format u8 · machine version u32, and for each part: length of the name u32 · name · blocks, each
// with its length as u32 before it · 0 as u32. At the end there is a part without a name.
import type { SnapshotSource } from '../../contracts/index.ts';
import { ByteReader, ByteWriter, frameError, joinBytes } from '../../lib/bytes.ts';
import { decodeUtf8, encodeUtf8 } from '../../lib/encodings.ts';

const FORMAT = 1;
const MAX_NAME_BYTES = 1000;

export type PartSnapshot = readonly [name: string, source: SnapshotSource];

export async function* packParts(
  machineVersion: number,
  parts: readonly PartSnapshot[],
): AsyncGenerator<Uint8Array, void, undefined> {
  yield joinBytes([Uint8Array.of(FORMAT), u32(machineVersion)]);
  for (const [name, source] of parts) {
    const bytes = encodeUtf8(name);
    yield joinBytes([u32(bytes.length), bytes]);
    for await (const chunk of source instanceof Uint8Array ? [source] : source) {
      if (chunk.length === 0) continue;
      yield u32(chunk.length);
      yield chunk;
    }
    yield u32(0);
  }
  yield u32(0);
}

/** Reads what `packParts` wrote, however it was cut. Throws ERR_FRAME when it is damaged. */
export class PartsReader {
  readonly #chunks: AsyncIterator<Uint8Array>;
  #rest: Uint8Array = new Uint8Array(0);

  constructor(chunks: AsyncIterable<Uint8Array>) {
    this.#chunks = chunks[Symbol.asyncIterator]();
  }

  async machineVersion(): Promise<number> {
    const [format] = await this.#take(1);
    if (format !== FORMAT) {
      throw frameError(`the snapshot has format ${format}; this release reads ${FORMAT}`);
    }
    return this.#u32();
  }

  /** The name of the next part. Undefined at the end. */
  async next(): Promise<string | undefined> {
    const length = await this.#u32();
    if (length > MAX_NAME_BYTES) throw frameError(`the name of a part has ${length} bytes`);
    if (length > 0) return decodeUtf8(await this.#take(length));
    // The source closes its file, and checks its end mark, only when it is read to the end.
    while ((await this.#chunks.next()).done !== true);
    return undefined;
  }

  /** The chunks of that part. They have to be read to the end before the next part. */
  async *chunks(): AsyncGenerator<Uint8Array, void, undefined> {
    for (let left = await this.#u32(); left > 0; left = await this.#u32()) {
      while (left > 0) {
        await this.#fill();
        const chunk = this.#rest.subarray(0, left);
        this.#rest = this.#rest.subarray(chunk.length);
        left -= chunk.length;
        yield chunk;
      }
    }
  }

  async #u32(): Promise<number> {
    return new ByteReader(await this.#take(4)).u32();
  }

  async #take(count: number): Promise<Uint8Array> {
    const parts: Uint8Array[] = [];
    for (let left = count; left > 0;) {
      await this.#fill();
      const part = this.#rest.subarray(0, left);
      this.#rest = this.#rest.subarray(part.length);
      left -= part.length;
      parts.push(part);
    }
    return parts.length === 1 ? (parts[0] as Uint8Array) : joinBytes(parts);
  }

  /** Makes sure that at least one byte is there. */
  async #fill(): Promise<void> {
    while (this.#rest.length === 0) {
      const { done, value } = await this.#chunks.next();
      if (done === true) throw frameError('the snapshot of a combined machine ends too soon');
      this.#rest = value;
    }
  }
}

function u32(value: number): Uint8Array {
  const bytes = new Uint8Array(4);
  new ByteWriter(bytes).u32(value);
  return bytes;
}

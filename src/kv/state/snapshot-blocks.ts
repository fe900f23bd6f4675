// The framing of key snapshots: values in MessagePack, each with its length before it.

import { MsgpackReader, MsgpackWriter } from '../../encoding/msgpack/index.ts';
import { joinBytes } from '../../lib/bytes.ts';

const LENGTH_BYTES = 4;

const reader = new MsgpackReader();
const writer = new MsgpackWriter();

export function block(value: unknown): Uint8Array {
  const packed = writer.write(value);
  const length = new Uint8Array(LENGTH_BYTES);
  new DataView(length.buffer).setUint32(0, packed.length);
  return joinBytes([length, packed]);
}

/** The bytes may be split into chunks anywhere. A long block is only joined when it is complete. */
export async function* readBlocks(
  chunks: AsyncIterable<Uint8Array>,
): AsyncGenerator<unknown, void, undefined> {
  let pending: Uint8Array[] = [];
  let missingBytes = LENGTH_BYTES;
  for await (const chunk of chunks) {
    pending.push(chunk);
    missingBytes -= chunk.length;
    if (missingBytes > 0) continue;
    let bytes = pending.length === 1 ? chunk : joinBytes(pending);
    for (let end = blockEnd(bytes); end <= bytes.length; end = blockEnd(bytes)) {
      yield reader.read(bytes.subarray(LENGTH_BYTES, end));
      bytes = bytes.subarray(end);
    }
    pending = bytes.length === 0 ? [] : [bytes];
    missingBytes = blockEnd(bytes) - bytes.length;
  }
}

/** The end of the first block, or of its length if that is incomplete. */
function blockEnd(bytes: Uint8Array): number {
  if (bytes.length < LENGTH_BYTES) return LENGTH_BYTES;
  return LENGTH_BYTES + new DataView(bytes.buffer, bytes.byteOffset).getUint32(0);
}

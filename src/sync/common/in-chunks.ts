// Proposes a transaction in chunks if it is longer than `limits.maxCommandBytes`. A transaction
// that one site accepted has grown by the time it reaches another, which may also have a lower
// limit.

import { randomUUID } from 'node:crypto';
import type { Proposed } from '../../contracts/index.ts';
import { MsgpackWriter } from '../../encoding/msgpack/index.ts';
import type { KvProposer, KvResult } from '../../kv/index.ts';
import { hasCode } from '../../lib/error-helpers.ts';

const MAX_SLICE_BYTES = 512 * 1024;
/** The first chunk is this short: before machine version 7, it is logged only to be refused. */
const MIN_SLICE_BYTES = 256;

/** Wraps a proposer. Before machine version 7, a long transaction fails with the original error. */
export function inChunks(proposer: KvProposer): KvProposer {
  return {
    read: (query, options) => proposer.read(query, options),
    propose: async (command, wait) => {
      try {
        return await proposer.propose(command, wait);
      } catch (error) {
        const isTransaction = command.type === 'write' || command.type === 'compose';
        if (!isTransaction || !hasCode(error, 'ERR_COMMAND_TOO_LARGE')) throw error;
        const whole = new MsgpackWriter().write(command);
        const chunk = { type: 'chunk', id: randomUUID(), length: whole.length } as const;
        const send = (bytes: Uint8Array, offset: number) =>
          proposer.propose({ ...chunk, offset, bytes }, wait);
        const first = whole.subarray(0, MIN_SLICE_BYTES);
        let last: Proposed<KvResult> = await send(first, 0);
        if (!last.result.ok && last.result.reason === 'invalid') throw error;
        if (!last.result.ok) return last;
        await sendInSlices(whole, first.length, async (bytes, offset) => {
          last = await send(bytes, offset);
          return last.result.ok;
        });
        return last;
      }
    },
  };
}

/**
 * Calls `send` with the bytes from offset `from`, until it returns false. A proposer does not
 * expose its limit, so a slice that is refused as too large is halved.
 */
export async function sendInSlices(
  bytes: Uint8Array,
  from: number,
  send: (slice: Uint8Array, offset: number) => Promise<boolean>,
): Promise<void> {
  let size = MAX_SLICE_BYTES;
  for (let offset = from; offset < bytes.length; ) {
    const slice = bytes.subarray(offset, offset + size);
    try {
      if (!(await send(slice, offset))) return;
      offset += slice.length;
    } catch (error) {
      if (!hasCode(error, 'ERR_COMMAND_TOO_LARGE') || slice.length <= MIN_SLICE_BYTES) throw error;
      size = slice.length >>> 1;
    }
  }
}

// Proposes a transaction in chunks if it is longer than `limits.maxCommandBytes`. A transaction
// that one site accepted has grown by the time it reaches another, which may also have a lower
// limit.

import { randomUUID } from 'node:crypto';
import type { Proposed } from '../../contracts/index.ts';
import { MsgpackWriter } from '../../encoding/msgpack/index.ts';
import type { KvProposer, KvResult } from '../../kv/index.ts';
import { hasCode } from '../../lib/error-helpers.ts';

const MAX_SLICE_BYTES = 512 * 1024;
const MIN_SLICE_BYTES = 256;

/** Wraps a proposer. A transaction that is too long for chunks fails with the original error. */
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
        let last: Proposed<KvResult> | undefined;
        await sendInSlices(whole, async (bytes, offset) => {
          const proposed = await proposer.propose({ ...chunk, offset, bytes }, wait);
          if (proposed.result.ok || offset > 0 || proposed.result.reason !== 'invalid')
            last = proposed;
          return proposed.result.ok;
        });
        if (last === undefined) throw error;
        return last;
      }
    },
  };
}

/**
 * Calls `send` with slices of the bytes, until it returns false. A proposer does not
 * expose its limit, so a slice that is refused as too large is halved.
 */
export async function sendInSlices(
  bytes: Uint8Array,
  send: (slice: Uint8Array, offset: number) => Promise<boolean>,
): Promise<void> {
  let size = MAX_SLICE_BYTES;
  for (let offset = 0; offset < bytes.length;) {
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

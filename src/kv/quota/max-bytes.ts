// The setting `maxBytes`. Unlike the quotas of memory it is the same on every member, and counts
// only what is replicated, so it decides inside `apply`.
import type { Quota } from '../../contracts/index.ts';
import type { Version } from '../../versions/index.ts';
import type { CheckedWrites } from '../commands/checked-writes.ts';
import type { Write, WriteCommand } from '../commands/commands.ts';
import { MAX_BYTES_ADVICE } from '../commands/settings.ts';
import type { KvState } from '../state/kv-state.ts';
import { COUNTED_OVERHEAD_BYTES } from '../state/retention.ts';
import { lengthOf } from '../state/rows/parted-version.ts';
import { growthOfWrite } from './growth.ts';

/** Undefined while the setting is off. */
export function maxBytesQuota({ settings, writer }: KvState): Quota | undefined {
  const { maxBytes: limitBytes = 0 } = settings;
  if (limitBytes === 0) return undefined;
  return { name: 'maxBytes', usedBytes: writer.currentBytes, limitBytes, advice: MAX_BYTES_ADVICE };
}

/** True if a valid transaction adds data, and would leave more than `maxBytes`. */
export function exceedsMaxBytes(
  state: KvState,
  command: WriteCommand,
  { names, received }: CheckedWrites,
): boolean {
  const { maxBytes = 0 } = state.settings;
  if (maxBytes === 0) return false;
  let addedBytes = 0;
  for (const [at, write] of command.writes.entries()) {
    if (write.received?.take === 'target') continue;
    const name = names[at] as string;
    const length = lengthAfter(state, write, name, received[at]);
    if (length !== undefined && growthOfWrite(state, write, command) !== 'data') continue;
    addedBytes += length === undefined ? 0 : length + COUNTED_OVERHEAD_BYTES;
    addedBytes -= state.writer.currentBytesOf(name);
  }
  return addedBytes > 0 && state.writer.currentBytes + addedBytes > maxBytes;
}

/** The length of the content that a write leaves. Undefined for a deletion. */
function lengthAfter(
  state: KvState,
  write: Write,
  name: string,
  received: Version | undefined,
): number | undefined {
  if (write.received?.take === 'source') return received?.content?.length;
  if (write.rollbackTo === undefined) return write.content?.length;
  const restored = state.versionOf(name, write.rollbackTo);
  return restored && lengthOf(restored);
}

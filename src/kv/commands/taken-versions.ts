// Opens commands that carry versions from another site in the form in which they were sent. A first
// copy has a thousand versions in each command, and as objects they take three times as many bytes
// in the log, and much longer to pack and to unpack.
//
// Results must be equal on every member, whatever its release, so these texts must not change, and
// blocks of a newer format need a new machine version.
import type { Checksum } from '../../lib/checksum.ts';
import { shortLived } from '../../lib/short-lived.ts';
import { readVersions, type Version } from '../../versions/index.ts';
import type { KvCommand, Received, TakenVersions, Write } from './commands.ts';

/** In `TakenVersions.seen`: the version is in the block, but is not taken. */
const LEFT_OUT = -1;
/** Roughly what a version takes less in a block than as a write. */
const SAVED_BYTES = 300;
/** Contents share memory of this length. One that stays for long keeps no more than that. */
const SLAB_BYTES = 8 * 1024;

type WriteCommand = KvCommand & { readonly type: 'write' };

export interface Opened {
  readonly command: KvCommand;
  /** So many of the first writes have a version that was read from the block, and is no copy. */
  readonly own: number;
}

/**
 * Returns the same command with a write for each taken version, before the other writes, or a text
 * that says why it is invalid. Before machine version 5, `taken` is an unknown field.
 */
export function openCommand(
  command: KvCommand,
  machineVersion: number,
  checksum: Checksum,
): Opened | string {
  const isWrite = typeof command === 'object' && command !== null && command.type === 'write';
  const hasTaken = machineVersion >= 5 && isWrite && 'taken' in command;
  if (!hasTaken || !Array.isArray(command.writes)) return { command, own: 0 };
  const { taken, ...rest } = command;
  const { seen, versions: block } = taken ?? {};
  const isWhole = block instanceof Uint8Array && Array.isArray(seen);
  if (!isWhole || Object.keys(taken ?? {}).length !== 2) {
    return "taken has 'versions', which are bytes, a list 'seen', and nothing else";
  }
  let versions: readonly Version[];
  try {
    versions = readVersions(block, checksum);
  } catch {
    return 'the bytes of the taken versions are damaged';
  }
  if (versions.length !== seen.length) return "'seen' has a number for each taken version";
  if (versions.some((version, at) => seen[at] !== LEFT_OUT && !isStorable(version))) {
    return 'a taken version has a label that cannot be stored';
  }
  const slabs = new Slabs();
  const writes: Write[] = [];
  for (const [at, version] of versions.entries()) {
    if (seen[at] === LEFT_OUT) continue;
    writes.push(receivedWrite(slabs.withOwnContent(version), 'source', seen[at]));
  }
  return { command: { ...rest, writes: [...writes, ...command.writes] }, own: writes.length };
}

/**
 * The opposite: moves the first writes into `taken`, as far as they take versions from `block`
 * unchanged. `versions` are those in the block. Only for machine version 5 or later.
 */
export function closeCommand(
  command: WriteCommand,
  block: Uint8Array,
  versions: readonly Version[],
): WriteCommand {
  const { writes } = command;
  const seen: number[] = [];
  let count = 0;
  let unusedBytes = 0;
  for (const version of versions) {
    const write = writes[count];
    const isTaken = write !== undefined && takesUnchanged(write, version);
    seen.push(isTaken ? (write.received?.seen ?? 0) : LEFT_OUT);
    if (isTaken) count++;
    else unusedBytes += version.content?.length ?? 0;
  }
  // Versions that are not taken would only make the command longer.
  if (count * 2 <= versions.length || unusedBytes > count * SAVED_BYTES) return command;
  // Anything behind the block would make the encoder double its memory, which the log then keeps.
  const taken: TakenVersions = { seen, versions: block };
  return { ...command, taken, writes: writes.slice(count) };
}

/** The write that carries out a decision about a version from another site. */
export function receivedWrite(version: Version, take: Received['take'], seen: number): Write {
  const received = shortLived<Received>();
  received.version = version;
  received.take = take;
  received.seen = seen;
  const write = shortLived<Write>();
  write.namespace = version.namespace;
  write.key = version.key;
  write.received = received;
  return write;
}

function takesUnchanged(write: Write, version: Version): boolean {
  const { key, namespace, received } = write;
  return (
    received?.version === version &&
    received.take === 'source' &&
    key === version.key &&
    namespace === version.namespace &&
    Object.keys(write).length === 3 &&
    isStorable(version)
  );
}

/**
 * A block can hold a label that MessagePack refuses. In the state, it would make every later
 * snapshot fail.
 */
function isStorable({ labels }: Version): boolean {
  return labels === undefined || !Object.hasOwn(labels, '__proto__');
}

/** Copies contents, so that a version does not keep the whole block in memory. */
class Slabs {
  #slab = new Uint8Array(0);
  #used = 0;

  withOwnContent(version: Version): Version {
    const { content } = version;
    if (content === undefined) return version;
    const own: { -readonly [Field in keyof Version]: Version[Field] } = version;
    own.content = this.#copy(content);
    return own;
  }

  #copy(content: Uint8Array): Uint8Array {
    const { length } = content;
    if (length > SLAB_BYTES / 8) return content.slice();
    if (this.#used + length > this.#slab.length) {
      this.#slab = new Uint8Array(SLAB_BYTES);
      this.#used = 0;
    }
    const copy = this.#slab.subarray(this.#used, this.#used + length);
    copy.set(content);
    this.#used += length;
    return copy;
  }
}

// Expands `compose` commands, whose contents refer to bytes that the site already has. A conflict
// record holds both sides and their ancestor, so with copies a command would hold a value five
// times.
//
// The new version shares the bytes that it refers to, and retains them for as long as it exists. So
// nothing has to be pinned, and readers and snapshots see an ordinary content.
//
// Results must be equal on every member, whatever its release, so these messages must not change.
import { joinBytes } from '../../lib/bytes.ts';
import { isPlainObject } from '../../lib/check-arguments.ts';
import type {
  ComposedContent,
  KvCommand,
  KvRefusal,
  StoredPart,
  Write,
  WriteCommand,
} from '../commands/commands.ts';
import { KV_SINCE } from '../commands/machine-versions.ts';
import { nameOf } from '../state/key-name.ts';
import type { KvState } from '../state/kv-state.ts';
import { ownContent } from '../state/rows/row.ts';

const MAX_PARTS = 16;
/** A short command must not be able to fill the memory of all members. */
const MAX_REFERRED_BYTES = 64 * 1024 * 1024;

export interface Composed {
  readonly command: KvCommand;
  /** The parts of each composed content. */
  readonly parts?: ReadonlyMap<Uint8Array, readonly Uint8Array[]>;
}

/**
 * Returns the transaction inside a `compose` command, with its contents. It has not been checked.
 * Other commands stay as they are, and so do all before machine version 6.
 */
export function composeContents(
  state: KvState,
  given: KvCommand,
  machineVersion: number,
): Composed | KvRefusal {
  if (machineVersion < KV_SINCE.compose || given?.type !== 'compose') return { command: given };
  const { contents } = given;
  const command = given.transaction as WriteCommand;
  const isWrite = command?.type === 'write' && Array.isArray(command.writes);
  if (!isWrite || !Array.isArray(contents) || !hasFields(given, 3)) {
    return invalid("compose has a 'transaction', a list 'contents', and nothing else");
  }
  const finder = new PartFinder(state, command.writes);
  const writes = [...command.writes];
  const parts = new Map<Uint8Array, readonly Uint8Array[]>();
  for (const composed of contents as readonly ComposedContent[]) {
    const write = isComposed(composed) ? writes[composed.write] : undefined;
    if (typeof write !== 'object' || write === null || 'content' in write) {
      return invalid(
        `each of 'contents' names a 'write' that has no content, and up to ${MAX_PARTS} 'parts'`,
      );
    }
    const found = finder.find(composed.parts);
    if ('reason' in found) return found;
    const content = joinBytes(found);
    parts.set(content, found);
    writes[composed.write] = { ...write, content };
  }
  return { command: { ...command, writes }, parts };
}

/** Finds the bytes of the parts of one command. */
class PartFinder {
  readonly #state: KvState;
  readonly #writes: readonly Write[];
  #referredBytes = 0;

  constructor(state: KvState, writes: readonly Write[]) {
    this.#state = state;
    this.#writes = writes;
  }

  find(parts: readonly unknown[]): readonly Uint8Array[] | KvRefusal {
    const found: Uint8Array[] = [];
    for (const part of parts) {
      const bytes = this.#bytesOf(part);
      if (!(bytes instanceof Uint8Array)) return bytes;
      if (this.#referredBytes > MAX_REFERRED_BYTES) {
        return invalid(`a command refers to at most ${MAX_REFERRED_BYTES} bytes`);
      }
      found.push(bytes);
    }
    return found;
  }

  #bytesOf(part: unknown): Uint8Array | KvRefusal {
    if (part instanceof Uint8Array) return part;
    if (isStored(part)) return this.#stored(part);
    const at = isPlainObject(part) && hasFields(part, 1) ? part['received'] : undefined;
    const content = isIndex(at) ? this.#writes[at]?.received?.version?.content : undefined;
    if (!(content instanceof Uint8Array)) {
      return invalid('a part is bytes, a range of a stored content, or a received content');
    }
    this.#referredBytes += content.length;
    return content;
  }

  #stored(part: StoredPart): Uint8Array | KvRefusal {
    const { from, key, namespace, to } = part;
    const version = this.#state.versionOf(nameOf(part), part.version);
    const content = version?.revision === part.revision ? version.content : undefined;
    if (content === undefined) {
      const revision = this.#state.revisionOf(nameOf(part));
      return { reason: 'missing', namespace, key, revision };
    }
    if (from > to || to > content.length) return invalid('a part lies outside of its content');
    this.#referredBytes += content.length;
    // A slice is copied, so that it does not retain the whole content or a slab of rows.
    if (to - from < content.length) return new Uint8Array(content.subarray(from, to));
    return ownContent({ content }) ?? content;
  }
}

function isComposed(value: unknown): boolean {
  if (!isPlainObject(value) || !hasFields(value, 2)) return false;
  const { parts, write } = value;
  return isIndex(write) && Array.isArray(parts) && parts.length <= MAX_PARTS;
}

function isStored(value: unknown): value is StoredPart {
  if (!isPlainObject(value) || !hasFields(value, 6)) return false;
  const { from, key, namespace, revision, to, version } = value;
  const isNamed = typeof namespace === 'string' && typeof key === 'string';
  return isNamed && [version, revision, from, to].every(isIndex);
}

function isIndex(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0;
}

/** All fields are required, so their number shows whether one is unknown. */
function hasFields(value: object, count: number): boolean {
  return Object.keys(value).length === count;
}

function invalid(message: string): KvRefusal {
  return { reason: 'invalid', message };
}

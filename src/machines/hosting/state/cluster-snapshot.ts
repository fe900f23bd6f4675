// The snapshot of a cluster in which custom machines are active: a prefix, and then named parts
// in the format of combined machines. The parts are `versions` as JSON, `keys`, and `machine/NAME`.
// An incremental snapshot may have `changes/NAME` in place of the whole state of a machine. The
// last part is `notes`, as JSON. Earlier releases skip it as a machine without a name.
//
// The prefix is the first block of a key snapshot whose format is 100. No `KvMachine` writes that
// format, and each one refuses it with ERR_STORE_FORMAT instead of misreading the rest.

import type { SnapshotSource } from '../../../contracts/index.ts';
import { PartsReader, packParts } from '../../combined/index.ts';
import type { CapturedPart, MachineNotes } from '../core/cluster-part.ts';
import type { MachineVersions } from '../core/commands.ts';

/** The length 9, and `{ format: 100 }` in MessagePack. */
const PREFIX = Buffer.from('\x00\x00\x00\x09\x81\xa6format\x64', 'latin1');
const MACHINE = 'machine/';
const CHANGES = 'changes/';

export interface SnapshotReaders {
  /** Is awaited before `versions`, if the snapshot has machines. */
  readonly prepare?: (versions: MachineVersions) => Promise<void> | undefined;
  readonly versions: (versions: MachineVersions) => void;
  readonly keys: (chunks: AsyncIterable<Uint8Array>) => unknown;
  readonly machine: (
    name: string,
    chunks: AsyncIterable<Uint8Array>,
    isChanges: boolean,
  ) => unknown;
  readonly notes: (name: string, notes: MachineNotes) => void;
}

export interface SnapshotPart extends CapturedPart {
  readonly name: string;
}

export async function* writeSnapshot(
  versions: MachineVersions,
  keys: SnapshotSource,
  machines: readonly SnapshotPart[],
): AsyncGenerator<Uint8Array, void, undefined> {
  yield Uint8Array.from(PREFIX);
  yield* packParts(1, [
    ['versions', Buffer.from(JSON.stringify(versions))],
    ['keys', keys],
    ...machines.map(
      ({ isChanges, name, source }) => [(isChanges ? CHANGES : MACHINE) + name, source] as const,
    ),
    ['notes', notesOf(machines)],
  ]);
}

function* notesOf(machines: readonly SnapshotPart[]): Generator<Uint8Array, void, undefined> {
  const all = machines.flatMap(({ name, notes }) => (notes ? [[name, notes()]] : []));
  yield Buffer.from(JSON.stringify(all));
}

/** Also reads the snapshot of a plain `KvMachine`, which has no versions and no machines. */
export async function readSnapshot(
  chunks: AsyncIterable<Uint8Array>,
  readers: SnapshotReaders,
): Promise<void> {
  const rest = chunks[Symbol.asyncIterator]();
  const head = await readAtLeast(rest, PREFIX.length);
  if (!PREFIX.equals(head.subarray(0, PREFIX.length))) {
    readers.versions([]);
    await readers.keys(joined(head, rest));
    return;
  }
  const parts = new PartsReader(joined(head.subarray(PREFIX.length), rest));
  await parts.machineVersion();
  for (let name = await parts.next(); name !== undefined; name = await parts.next()) {
    const bytes = parts.chunks();
    const json = async () => JSON.parse(`${await readAtLeast(bytes, Number.POSITIVE_INFINITY)}`);
    if (name === 'versions') {
      const versions: MachineVersions = await json();
      const preparing = readers.prepare?.(versions);
      if (preparing !== undefined) await preparing;
      readers.versions(versions);
    } else if (name === 'keys') await readers.keys(joined(undefined, bytes));
    else if (name === 'notes') {
      for (const [machine, notes] of await json()) readers.notes(machine, notes);
    } else {
      const isChanges = name.startsWith(CHANGES);
      await readers.machine(name.slice(MACHINE.length), joined(undefined, bytes), isChanges);
    }
    // A machine need not read to the end.
    for await (const _ of bytes);
  }
}

async function readAtLeast(chunks: AsyncIterator<Uint8Array>, bytes: number): Promise<Buffer> {
  const read: Uint8Array[] = [];
  for (let length = 0; length < bytes;) {
    const { done, value } = await chunks.next();
    if (done === true) break;
    read.push(value);
    length += value.length;
  }
  return Buffer.concat(read);
}

/** A reader that stops early does not end `rest`. */
async function* joined(
  head: Uint8Array | undefined,
  rest: AsyncIterator<Uint8Array>,
): AsyncGenerator<Uint8Array, void, undefined> {
  if (head !== undefined && head.length > 0) yield head;
  for (let next = await rest.next(); next.done !== true; next = await rest.next()) yield next.value;
}

// Damages stored data, except in the way that no store can notice: a log that was not closed and
// ends earlier than it did.
import { basename } from 'node:path';
import type { Pair } from '../../../../src/level/index.ts';
import type { Content, SimulatedDisk } from '../../../../src/testkit/disk/index.ts';
import type { Random } from '../../../../src/testkit/simulator/index.ts';

/** Damages one file or database, and returns how; undefined when there is nothing to damage. */
export function damage(
  disk: SimulatedDisk,
  older: ReadonlyMap<string, Content>,
  draw: Random,
): string | undefined {
  const paths = disk.paths.filter((p) => p.startsWith('/data'));
  if (paths.length === 0) return undefined;
  const path = draw.pick(paths);
  const content = disk.get(path) ?? [];
  const backup = older.get(path);
  const isFile = content instanceof Uint8Array;
  const kinds = ['removed', 'emptied', 'older', 'flipped', 'flipped'] as const;
  const kind = draw.pick(isFile ? kinds : ([...kinds, 'dropped', 'gap', 'stale'] as const));
  if (content.length === 0 || (backup === undefined && (kind === 'older' || kind === 'stale'))) {
    return undefined;
  }
  switch (kind) {
    case 'removed':
      disk.put(path, undefined);
      break;
    case 'emptied':
      disk.put(path, isFile ? new Uint8Array(0) : []);
      break;
    case 'older':
      disk.put(path, backup);
      break;
    case 'flipped':
      disk.put(
        path,
        isFile ? flipped(content, draw) : flippedPair(content as readonly Pair[], draw),
      );
      break;
    default:
      disk.put(
        path,
        ...damagedPairs(kind, content as readonly Pair[], backup as readonly Pair[], draw),
      );
  }
  return `${kind} ${isFile && path.includes('snapshot') ? 'a snapshot' : basename(path)}`;
}

function damagedPairs(
  kind: 'dropped' | 'gap' | 'stale',
  pairs: readonly Pair[],
  older: readonly Pair[],
  draw: Random,
): [pairs: readonly Pair[], dropped?: string] {
  const at = draw.integer(0, pairs.length - 1);
  const rest = [...pairs];
  if (kind === 'stale')
    return [pairs.map((pair) => older.find(([key]) => isSame(key, pair[0])) ?? pair)];
  rest.splice(at, kind === 'gap' ? 1 : draw.integer(1, pairs.length));
  return kind === 'gap' ? [rest] : [rest, 'dropping 4711 bytes; checksum mismatch'];
}

function flippedPair(pairs: readonly Pair[], draw: Random): readonly Pair[] {
  const damaged = draw.pick(pairs);
  return pairs.map((pair) => (pair === damaged ? [pair[0], flipped(pair[1], draw)] : pair));
}

function flipped(bytes: Uint8Array, draw: Random): Uint8Array {
  const changed = Uint8Array.from(bytes);
  const at = draw.integer(0, bytes.length - 1);
  changed[at] = (changed[at] ?? 0) ^ (1 << draw.integer(0, 7));
  return changed;
}

function isSame(one: Uint8Array, other: Uint8Array): boolean {
  return Buffer.compare(one, other) === 0;
}

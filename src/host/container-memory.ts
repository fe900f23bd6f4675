// Finds the memory limit of the container or machine.
//
// `process.constrainedMemory()` is not enough. It reads only the cgroup of the process, while a
// systemd slice or an ECS task has its limit on a parent. On cgroup v1 it also returns the soft
// limit, which is only a reservation.
import { readFileSync } from 'node:fs';
import { totalmem } from 'node:os';

const V2_ROOT = '/sys/fs/cgroup';
const V1_ROOT = '/sys/fs/cgroup/memory';
const V1_PATH = /^\d+:(?:[^:\n]*,)?memory(?:,[^:\n]*)?:(.*)$/m;
const V2_PATH = /^0::(.*)$/m;
/** It includes the limits of the parents that a container cannot see. */
const INHERITED_LIMIT = /^hierarchical_memory_limit (\d+)$/m;

/** Returns the text of a file. It may throw. */
type ReadText = (path: string) => string;

/** The bytes that this process may use. Infinity if the runtime permits none of the questions. */
export function containerMemory(read: ReadText = (path) => readFileSync(path, 'utf8')): number {
  const { hard, soft } = cgroupLimits(read);
  // Without a limit it returns 0, undefined or 2 ** 64, depending on the release of Node.js.
  const constrained = limitOf(() => process.constrainedMemory());
  return Math.min(...hard, ...(soft.includes(constrained) ? [] : [constrained]), limitOf(totalmem));
}

/** NaN if it cannot be read: on Linux, that takes a free file descriptor. */
export function residentBytes(): number {
  try {
    return process.memoryUsage.rss();
  } catch {
    return Number.NaN;
  }
}

/** Infinity if there is no limit, or the runtime does not permit the question. */
export function limitOf(read: () => number | undefined): number {
  try {
    return read() || Number.POSITIVE_INFINITY;
  } catch {
    return Number.POSITIVE_INFINITY;
  }
}

function cgroupLimits(read: ReadText): Readonly<Record<'hard' | 'soft', readonly number[]>> {
  let groups: string;
  try {
    groups = read('/proc/self/cgroup');
  } catch {
    return { hard: [], soft: [] };
  }
  const v1 = V1_PATH.exec(groups)?.[1];
  const folders = foldersOf(v1 === undefined ? V2_ROOT : V1_ROOT, v1 ?? V2_PATH.exec(groups)?.[1]);
  const limitsIn = (file: string, pattern = /^(\d+)$/m) =>
    folders.map((folder) => limitOf(() => Number(pattern.exec(read(`${folder}/${file}`))?.[1])));
  // Above `memory.high`, the kernel throttles a process so much that it would miss its heartbeats.
  if (v1 === undefined)
    return { hard: [...limitsIn('memory.max'), ...limitsIn('memory.high')], soft: [] };
  return {
    hard: [...limitsIn('memory.limit_in_bytes'), ...limitsIn('memory.stat', INHERITED_LIMIT)],
    soft: limitsIn('memory.soft_limit_in_bytes'),
  };
}

/** A cgroup and its parents. In a container, often only the root exists, and is its own cgroup. */
function foldersOf(root: string, path: string | undefined): readonly string[] {
  const names = path?.split('/').filter((name) => name !== '');
  // A path with `..` is outside of the hierarchy that this process sees.
  if (names === undefined || names.includes('..')) return [];
  return [root, ...names.map((_, at) => [root, ...names.slice(0, at + 1)].join('/'))];
}

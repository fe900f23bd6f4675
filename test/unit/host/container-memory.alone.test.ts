// The memory limit of a process, from the files of its cgroups.
import { afterEach, expect, test, vi } from 'vitest';
import { containerMemory } from '../../../src/host/index.ts';

const MIB = 2 ** 20;
const NONE = '9223372036854771712';

afterEach(() => void vi.restoreAllMocks());

/** `constrainedMib` is what libuv makes of these files. */
function limitMib(groups: string, constrainedMib: number, files: Record<string, unknown>): number {
  vi.spyOn(process, 'constrainedMemory').mockReturnValue(constrainedMib * MIB);
  const read = (path: string) => {
    const text = path === '/proc/self/cgroup' ? groups : files[path.replace('/sys/fs/cgroup/', '')];
    if (text === undefined) throw new Error('ENOENT');
    return `${text}\n`;
  };
  return containerMemory(read) / MIB;
}

test('the soft limit of cgroup v1 is not a memory limit', () => {
  const files = {
    'memory/memory.limit_in_bytes': 400 * MIB,
    'memory/memory.soft_limit_in_bytes': 128 * MIB,
  };
  expect(limitMib('5:cpu:/\n4:memory:/docker/abc\n0::/', 128, files)).toBe(400);
  const unlimited = { ...files, 'memory/memory.limit_in_bytes': NONE };
  expect(limitMib('4:memory:/docker/abc', 128, unlimited)).toBeGreaterThan(400);
});

test('a cgroup v1 inherits the memory limit of a parent that it cannot see', () => {
  const files = {
    'memory/memory.limit_in_bytes': NONE,
    'memory/memory.stat': `cache 1\nhierarchical_memory_limit ${300 * MIB}\nrss 2`,
  };
  expect(limitMib('4:cpu,memory:/ecs/task/abc', 0, files)).toBe(300);
});

test.each(['memory.max', 'memory.high'])('the lowest %s of all parents is the limit', (file) => {
  const files = { [`a/${file}`]: 200 * MIB, [`a/b/${file}`]: 'max', [`a/b/c/${file}`]: 400 * MIB };
  expect(limitMib('0::/a/b/c', 400, files)).toBe(200);
});

test("without readable cgroups, the memory limit is the runtime's", () => {
  expect(limitMib('0::/a', 300, {})).toBe(300);
  expect(limitMib('0::/../other', 300, { 'memory.max': 100 * MIB })).toBe(300);
});

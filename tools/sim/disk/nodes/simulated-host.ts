// The host of a member on a simulated disk. Its side files are those of a test cluster.
import type { MemberHost } from '../../../../src/cluster/internal.ts';
import type { MemoryDisk } from '../../../../src/testkit/cluster/memory-disk.ts';

/** The machines of a member may take a quarter of this, less its base. */
const MEMORY = { heapBytes: 16 * 1024 * 1024, totalBytes: 2 ** 30 };
const GAUGE = { limits: () => MEMORY, used: () => ({ heapBytes: 0, totalBytes: 0 }) };

export interface SimulatedHost extends MemberHost {
  /** The process has ended, and writes no more side files. */
  end(): void;
}

export function simulatedHost(
  id: string,
  sideFiles: MemoryDisk,
  parts: Pick<MemberHost, 'createTransport' | 'openStorage'>,
): SimulatedHost {
  const { files, unmount } = sideFiles.mount(id);
  return { ...parts, gauge: GAUGE, files, end: () => void unmount() };
}

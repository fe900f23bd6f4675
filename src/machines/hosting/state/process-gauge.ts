// Reads the memory of this process, for the quota of the custom machines.
import { getHeapSpaceStatistics, getHeapStatistics } from 'node:v8';
import { readMemoryLimits } from '../../../kv/internal.ts';
import type { MemoryGauge } from './machine-quota.ts';
import type { MemorySize } from './state-meter.ts';

export function processGauge(memoryBytes: number | undefined): MemoryGauge {
  return { limits: () => readMemoryLimits(memoryBytes), used };
}

function used(): MemorySize {
  let heapBytes = 0;
  try {
    for (const { space_name: name, space_used_size: bytes } of getHeapSpaceStatistics()) {
      if (!name.startsWith('new_')) heapBytes += bytes;
    }
    return { heapBytes, totalBytes: heapBytes + (getHeapStatistics().external_memory ?? 0) };
  } catch {
    // Other runtimes lack these figures. The growth of earlier commands is then the only guide.
    return { heapBytes: 0, totalBytes: 0 };
  }
}

// Puts together the parts that notice a sick member: one that runs, but has stalled, or whose disk
// is nearly full or slow. In a turn, they run in the order of their fields here.
import type { StallLimits } from '../options/options.ts';
import { LowDisk, type LowDiskParts } from './low-disk.ts';
import { SlowDisk, type SlowDiskParts } from './slow-disk.ts';
import { Stalls, type StallsParts } from './stalls.ts';

export interface Sickness {
  readonly stalls: Stalls;
  readonly lowDisk: LowDisk;
  readonly slowDisk: SlowDisk;
}

export function watchSickness(
  parts: Omit<StallsParts & LowDiskParts & SlowDiskParts, 'limits' | 'stalls'>,
  limits: StallLimits,
): Sickness {
  const stalls = new Stalls({ ...parts, limits });
  const lowDisk = new LowDisk({ ...parts, stalls });
  return { stalls, lowDisk, slowDisk: new SlowDisk({ ...parts, limits, stalls }) };
}

// Draws the snapshots of a seed: they are taken far too often, and hardly any log is kept.
import type { SnapshotOptions } from '../../../raft/index.ts';
import { NO_SNAPSHOTS } from '../../../raft/index.ts';
import { QUIET_SNAPSHOTS, type SnapshotsPlan } from './plan.ts';
import { Random } from './random.ts';

const ABSENT = 0.4;

/** These are drawn separately, so that everything else in a seed stays the same. */
export function drawSnapshots(
  seed: number,
  heartbeatMs: number,
  electionMinMs: number,
): { readonly options: SnapshotOptions; readonly plan: SnapshotsPlan } {
  const draw = new Random(seed, 'plan of snapshots');
  if (draw.chance(ABSENT)) return { options: NO_SNAPSHOTS, plan: QUIET_SNAPSHOTS };
  const perTimeout = 1000 / electionMinMs;
  const maybe = (most: number) => (draw.chance(ABSENT) ? 0 : most * draw.unit() ** 2);
  const never = Number.MAX_SAFE_INTEGER;
  const chunkBytes = draw.pick([1, 10, 1000]);
  // How long the largest snapshot takes at the highest rate.
  const slowestMs = electionMinMs * draw.pick([0.1, 1, 3]);
  const maxChunks = draw.pick([1, 3, 10, 10]);
  return {
    options: {
      everyEntries: draw.pick([1, 2, 5, 20, 200]),
      everyBytes: draw.pick([never, never, 200, 5000]),
      expansionFactor: new Random(seed, 'expansion of logs').pick([0, 0, 0, 1, 4]),
      keepEntries: draw.pick([0, 0, 0, 3, 50]),
      keepBytes: new Random(seed, 'logs for catching up').pick([0, 0, 0, 500, never]),
      maxHeldBytes: draw.pick([0, 500, never, never]),
      chunkBytes,
      maxInflightChunks: draw.integer(1, 4),
      maxInflightBytes: new Random(seed, 'wide windows').chance(0.2) ? 8 * chunkBytes : 0,
      maxBytesPerSec: draw.chance(0.6) ? never : (chunkBytes * maxChunks * 1000) / slowestMs,
    },
    plan: {
      maxChunks,
      saveMeanMs: draw.pick([0, 0.1, heartbeatMs / 2, electionMinMs, electionMinMs * 5]),
      chunkMeanMs: draw.pick([0, 0.1, heartbeatMs / 4, heartbeatMs, electionMinMs]),
      resume: draw.pick([0, 1, 1]),
      damage: maybe(0.2),
      rot: maybe(0.3),
      failure: maybe(0.05),
      crashBeforeReset: maybe(0.5),
      lag: draw.pick([0, 0, 3, 30]),
      takeRate: perTimeout * maybe(0.3),
      repairRate: perTimeout * maybe(0.2),
    },
  };
}

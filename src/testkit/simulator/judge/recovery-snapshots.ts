// Checks that snapshots come to rest once there are no more faults: none is being sent, every state
// machine is repaired, and no member is sent one snapshot after the other.
import { assert } from '../../../lib/assert.ts';
import { isMember } from '../../../raft/index.ts';
import type { SimMember } from '../member/sim-member.ts';
import type { Simulation } from '../world/simulation.ts';

/** How many election timeouts this may take. */
const TIMEOUTS = 40;
/**
 * How many snapshots a member may install, in addition to one for each entry that was committed
 * during the calm.
 */
const MAX_INSTALLS = 6;

type Within = (timeouts: number, what: string, done: () => boolean) => void;

export function checkSnapshotsAtRest<C, R, M>(
  simulation: Simulation<C, R, M>,
  within: Within,
  core: () => readonly SimMember[],
): void {
  within(TIMEOUTS, 'no snapshot is on its way', () => core().every((each) => isAtRest(each, core)));
  const { installs } = simulation.snapshots;
  const { before, committed } = simulation.calm;
  const most = MAX_INSTALLS + simulation.referee.committed.length - committed;
  for (const { at, id } of core()) {
    const count = (installs[at] ?? 0) - (before[at] ?? 0);
    assert(count <= most, `Liveness: ${id} installs ${count} snapshots, where ${most} are enough`);
  }
}

function isAtRest({ isBad, state }: SimMember, core: () => readonly SimMember[]): boolean {
  const { installing, repairFrom, restoring, taking } = state.snapshots;
  if (isBad || repairFrom > 0 || taking) return false;
  if (installing !== undefined || restoring !== undefined) return false;
  const alive = core();
  return [...(state.leading?.progress ?? [])].every(([id, { sending }]) => {
    const isThere = isMember(state.config, id) && alive.some((each) => each.id === id);
    return sending === undefined || !isThere;
  });
}

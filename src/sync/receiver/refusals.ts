// Carries out a resolver's refusal of a newer version, which stays in a conflict record.
import type { Conflict } from '../../conflicts/index.ts';
import { byteValues } from '../../kv/index.ts';
import { compareStamps } from '../../versions/index.ts';
import { writesOfPerson } from '../conflict-records/decided-writes.ts';
import { type DecisionWrites, undecided } from './resolver-runner.ts';

/** The author of a decision that refuses a newer version. */
export const REFUSAL = 'refusal';

/**
 * If a resolver keeps a version that the other site has already replaced, only a new write can
 * bring that version back there. Undefined for any other decision.
 */
export function asRefusal(
  conflict: Conflict<Uint8Array>,
  resolved: DecisionWrites,
): DecisionWrites | undefined {
  const { source, target } = conflict;
  const { decision } = resolved;
  if (decision.type !== 'target' || compareStamps(source.stamp, target.stamp) !== 'ahead')
    return undefined;
  // The two sites would answer each other for ever.
  if (source.createdBy === REFUSAL) return undecided(REFUSAL, 'two sites refuse each other');
  return {
    ...resolved,
    writes: writesOfPerson({ conflict, decision, seen: target.revision }, byteValues()),
  };
}

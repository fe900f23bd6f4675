// The conditions for which `RaftNode.waitFor` waits.
import { invalidOption } from '../../host/index.ts';
import type { Role } from '../../raft/index.ts';
import type { NodeStatus } from '../observe/status.ts';

/**
 * Conditions that `waitFor` can wait for.
 *
 * @category Requests and results
 */
export type WaitCondition = 'leader' | { readonly applied: number } | { readonly role: Role };

const roles: readonly string[] = [
  'follower',
  'pre-candidate',
  'candidate',
  'leader',
] satisfies Role[];

export function conditionOf(
  what: WaitCondition,
): (place: Pick<NodeStatus, 'applied' | 'leader' | 'role'>) => boolean {
  if (what === 'leader') return ({ leader }) => leader !== undefined;
  const accepted = "'leader', { applied: index } or { role }";
  if (typeof what !== 'object' || what === null || Object.keys(what).length !== 1) {
    throw invalidOption('waitFor', what, accepted);
  }
  if ('applied' in what && Number.isInteger(what.applied)) {
    const { applied } = what;
    return (place) => place.applied >= applied;
  }
  if ('role' in what && roles.includes(what.role)) {
    const { role } = what;
    return (place) => place.role === role;
  }
  throw invalidOption('waitFor', what, accepted);
}

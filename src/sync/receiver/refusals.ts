// Undoes writes that another site does not accept. The refused write stays in a conflict record.
import type { Conflict } from '../../conflicts/index.ts';
import { byteValues } from '../../kv/index.ts';
import { isExpiry } from '../../kv/internal.ts';
import { compareStamps, siteNameOf, type Version } from '../../versions/index.ts';
import { writesOfPerson } from '../conflict-records/decided-writes.ts';
import { type DecisionWrites, undecided } from './resolver-runner.ts';

/** The author of a decision that undoes a write. */
export const REFUSAL = 'refusal';

/**
 * Why a hub's version replaces one that the hub has not seen, in a namespace that this site may
 * only read. Undefined if nothing is lost that deserves a record.
 */
export function reasonOfUndo(
  local: Version,
  ofHub: Version,
  site: string | undefined,
): string | undefined {
  if (isExpiry(local) || (local.deleted && ofHub.deleted)) return undefined;
  const isOwn = Object.entries(local.stamp.ctx).some(([writer, revision]) => {
    return (
      siteNameOf(writer) === siteNameOf(site ?? writer) && revision > (ofHub.stamp.ctx[writer] ?? 0)
    );
  });
  const rule = `this site may only read ${local.namespace}`;
  if (isOwn) return rule;
  // The hub has purged this tombstone, and the key was created again.
  if (local.deleted && compareStamps(ofHub.stamp, local.stamp) === 'concurrent') return undefined;
  return `the hub lacks this write, as after a restore, and ${rule}`;
}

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

// Decides what a rollback does with one key: it compares the key with its state at a revision,
// including its deadline and its lease.
import { siteNameOf, type Version } from '../../versions/index.ts';
import type { KeyChange } from '../commands/commands.ts';
import type { KeyHistory } from '../state/history.ts';
import type { KvState } from '../state/kv-state.ts';
import { lengthOf } from '../state/rows/parted-version.ts';
import {
  hasEnded,
  isTemporary,
  recordedLifetime,
  withLifetime,
} from '../state/stored-lifetimes.ts';

/** The authors of the deletions that the machine makes by itself. They are stored, and frozen. */
const ANY_END = /^(expiry|lease \d+)$/;
const LEASE_END = /^lease \d+$/;

/** An object stands for a key that differs. Without `earlier`, the key is deleted. */
type RollbackVerdict = 'absent' | 'unchanged' | 'expired' | Pick<KeyChange, 'earlier'>;

/** Without `since`, the target is no key at all. */
export function rollbackVerdict(
  state: KvState,
  history: KeyHistory,
  since: number | undefined,
  isDeleted: boolean,
): RollbackVerdict {
  if (since !== undefined && history.revision <= since) return isDeleted ? 'absent' : 'unchanged';
  const then = since === undefined ? undefined : history.at(since);
  if (then === undefined || then.deleted) return isDeleted ? 'absent' : {};
  const gone = isDeleted ? 'expired' : {};
  const wanted = recordedLifetime(then);
  if (hasEnded(state, wanted, state.timeMs ?? 0)) return gone;
  const latest = withLifetime(state, history.latest);
  const present = recordedLifetime(latest);
  const next = history.get(then.version + 1) as Version;
  const isRecorded = next.revision > (state.lifetimesSince ?? state.revision);
  const authors = isTemporary(wanted) ? undefined : unrecordedEnds(state, then, isRecorded);
  if (next.deleted && authors?.test(next.createdBy)) return gone;
  const isSameLifetime = wanted.deadlineMs === present.deadlineMs && wanted.lease === present.lease;
  if (!isDeleted && (isSameLifetime || !isRecorded) && isSameContent(then, latest)) {
    return 'unchanged';
  }
  // A key is written again to prolong it, so its end need not be the next version.
  const isGuessed = authors !== undefined && !(isRecorded && isOwn(state, then));
  if (isGuessed && (isDeleted || isTemporary(present))) {
    for (const end of history.deletionsAfter(then.revision)) {
      // A version ends at the site that has written it.
      if (authors.test(end.createdBy) && writerOf(end) === writerOf(then)) return gone;
    }
  }
  const { expiresAt, version } = then;
  return { earlier: { version, bytes: lengthOf(then) ?? 0, ...(expiresAt && { expiresAt }) } };
}

/**
 * The authors of the deletions which show that a version without a recorded lifetime was temporary.
 * Nothing was recorded before machine version 18. A lease of another site never is, and neither is
 * one that ends a version from before.
 */
function unrecordedEnds(state: KvState, then: Version, isRecorded: boolean): RegExp | undefined {
  if (!isRecorded) return ANY_END;
  const isComplete = isOwn(state, then) && then.revision > (state.lifetimesSince ?? 0);
  return isComplete ? undefined : LEASE_END;
}

function isOwn({ settings }: KvState, version: Version): boolean {
  return writerOf(version) === siteNameOf(settings.site);
}

function writerOf({ stamp }: Version): string {
  return siteNameOf(stamp.dot.site);
}

function isSameContent(a: Version, b: Version): boolean {
  if (a.contentType !== b.contentType || lengthOf(a) !== lengthOf(b)) return false;
  if (a.checksumAlgorithm === b.checksumAlgorithm && a.checksum !== b.checksum) return false;
  return Buffer.compare(a.content as Uint8Array, b.content as Uint8Array) === 0;
}

// The promises of the guides, each with its check. A new promise in a guide gets a row here.
import type { History } from '../history.ts';
import * as availability from './availability.ts';
import * as background from './background-work.ts';
import * as billing from './billing.ts';
import type { Check } from './check.ts';
import * as data from './data.ts';
import * as jobs from './jobs.ts';
import * as leadership from './leadership.ts';
import * as recovery from './recovery.ts';
import * as rollbacks from './rollbacks.ts';
import * as sickness from './sick-members.ts';

export const PROMISES: Readonly<Record<string, Check>> = {
  'confirmed-is-kept': data.confirmedIsKept,
  'applied-once': data.appliedOnce,
  'members-agree': data.membersAgree,
  index: data.indexIsRight,
  'live-query': data.liveQueryFollows,
  'version-waits': data.versionWaits,
  'version-starts': data.versionStarts,
  'version-is-held': rollbacks.versionIsHeld,
  'machine-can-leave': rollbacks.machineCanLeave,
  'purge-reaches-all': data.purgeReachesAll,
  'purge-date': data.purgeDateHolds,
  undo: data.undoRestores,
  'keeps-running': availability.keepsRunning,
  'low-disks-refuse': availability.lowDisksRefuse,
  'majority-writes': availability.majorityWrites,
  'slow-disks-elect': availability.slowDisksElect,
  'no-own-outage': availability.noOwnOutage,
  'catches-up': availability.catchesUp,
  recovers: availability.recovers,
  'close-ends': availability.closeEnds,
  'steps-yield': availability.stepsYield,
  'timer-once': background.timerOnce,
  'timer-on-time': background.timersOnTime,
  'expiry-on-time': background.keysExpireOnTime,
  'done-once': background.doneOnce,
  'handler-once': background.handlerOnce,
  'runs-alone': background.runsAlone,
  'work-resumes': background.workResumes,
  'job-writes-once': jobs.jobWritesOnce,
  'job-attempts': jobs.attemptsAreCounted,
  'job-is-retried': jobs.begunRunIsRetried,
  'scrub-repairs': recovery.scrubRepairs,
  restore: recovery.restoreIsExact,
  'unique-index': recovery.indexIsUnique,
  history: recovery.historyIsExact,
  salvage: recovery.salvageIsComplete,
  'healthy-go-on': sickness.healthyGoOn,
  'locks-are-kept': sickness.locksAreKept,
  'sick-step-aside': sickness.sickStepAside,
  'slow-is-not-dead': leadership.slowIsNotDead,
  'congested-step-aside': leadership.congestedStepAside,
  'leader-stays-near': leadership.leaderStaysNear,
  'key-runs-once': billing.keyRunsOnce,
  'repeat-result': billing.repeatGetsResult,
  'date-timer': billing.datesAreKept,
  'chosen-message': billing.messagesFollowCommands,
  'no-stray-error': ({ errors }) => errors.map(({ code, message }) => [code, message]),
};

export interface Violation {
  /** The promise, and the way in which it was broken. */
  readonly name: string;
  readonly text: string;
}

/** Returns the first violation of each name. */
export function violationsIn(history: History): Violation[] {
  const found = new Map<string, Violation>();
  for (const [promise, check] of Object.entries(PROMISES)) {
    for (const [kind, text] of check(history)) {
      const name = `${promise} (${kind})`;
      if (!found.has(name)) found.set(name, { name, text });
    }
  }
  return [...found.values()];
}

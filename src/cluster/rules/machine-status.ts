// The status of one defined machine on one member, and what the member may do in each status.
// ARCHITECTURE.md has the diagram.
//
// Faults can overlap, and each ends by its own event: a machine may be suspended while it is
// disputed. So a condition holds the facts, `after` is the only function that changes them, and the
// status names the worst one. A stand-in is an upgraded member without `previous`
// (`provenance.ts`).
import type { StateVerdict } from './comparison.ts';
import type { MachineReport } from './reports.ts';

export type MachineStatus =
  /** Its code was written for the active version, and nothing is known against its state. */
  | 'sound'
  /** Its code was written for a later version, but its state is proven. */
  | 'stand-in'
  /** Such code has changed the state since that was last equal to a proven one. */
  | 'unproven'
  /** Its state is proven, but its code is known to give other results than the active version. */
  | 'barred'
  /** A stand-in has changed its state, and stand-ins are known to give other results. */
  | 'discredited'
  /** Its state has lost a comparison, and waits for its repair. */
  | 'outvoted'
  /** Two builds have given results from different states, and the operator has to choose. */
  | 'disputed'
  /** A step has failed here that may have worked on other members. */
  | 'suspended';

export interface Permissions {
  /** Apply the entries of the log. */
  readonly apply: boolean;
  /** Give callers the results of commands and queries, and send the state for a repair. */
  readonly answer: boolean;
  /** Answer a query that a stand-in has sent through the log. */
  readonly answerLogged: boolean;
  /** Show the state itself, to a scan or an operator. */
  readonly beRead: boolean;
  /** Stay the leader: always, unless a member with the right code runs, or unless any sound one. */
  readonly lead: 'yes' | 'as-substitute' | 'no';
  /** Replace the log by a snapshot of the state. */
  readonly snapshot: boolean;
  /** Ask for the ticks that fire timers, unless the timers are held. */
  readonly fireTimers: boolean;
}

const [YES, NO] = [true, false];

// biome-ignore format: the rows are a table
export const PERMISSIONS: Readonly<Record<MachineStatus, Permissions>> = {
  //               apply answer logged be read lead             snapshot timers
  sound:       row(YES,  YES,   YES,   YES,    'yes',           YES,     YES),
  'stand-in':  row(YES,  YES,   YES,   YES,    'as-substitute', YES,     YES),
  unproven:    row(YES,  YES,   YES,   NO,     'as-substitute', YES,     YES),
  barred:      row(YES,  YES,   NO,    YES,    'as-substitute', YES,     YES),
  discredited: row(YES,  NO,    NO,    NO,     'no',            NO,      YES),
  outvoted:    row(YES,  NO,    NO,    NO,     'no',            NO,      YES),
  disputed:    row(YES,  NO,    NO,    NO,     'no',            NO,      YES),
  suspended:   row(NO,   NO,    NO,    NO,     'no',            NO,      NO),
};

/** `F` is the error that explains a fault. */
export interface MachineCondition<F> {
  /** The active version. */
  readonly version: number;
  readonly isStandIn: boolean;
  /** These two are copies from the provenance of the state. */
  readonly isProven: boolean;
  readonly differedIn: number;
  readonly hasLost: boolean;
  readonly dispute: F | undefined;
  readonly suspension: F | undefined;
  /** Undefined unless timers are held. Otherwise the term of the last call since then, or 0. */
  readonly timerTerm: number | undefined;
  /** True once a tick was kept out, so that the leader logs no more of them. */
  readonly refusesTicks: boolean;
}

export type StatusEvent<F> =
  /** A version is activated, or restored from a snapshot. */
  | { readonly type: 'version'; readonly version: number; readonly isStandIn: boolean }
  | { readonly type: 'provenance'; readonly isProven: boolean; readonly differedIn: number }
  | { readonly type: 'suspended' | 'disputed'; readonly fault: F }
  /** A comparison, a repair or the operator has confirmed the state; or a comparison has not. */
  | { readonly type: 'won' | 'lost' }
  /** All voters are equal again, or the operator has chosen a state. */
  | { readonly type: 'resolved' }
  /** The state is about to be replaced by that of another member. */
  | { readonly type: 'replacing' }
  | { readonly type: 'timers-held'; readonly isHeld: boolean }
  | { readonly type: 'timers-restored'; readonly term: number | undefined }
  /** An entry with a call, or with a tick, is applied. */
  | { readonly type: 'called' | 'ticked'; readonly term: number };

export const FIRST_CONDITION: MachineCondition<never> = {
  version: 0,
  isStandIn: false,
  isProven: true,
  differedIn: 0,
  hasLost: false,
  dispute: undefined,
  suspension: undefined,
  timerTerm: undefined,
  refusesTicks: false,
};

/**
 * Timers are held while only stand-ins would run them: the last member with the right code is being
 * upgraded, would run them later as a stand-in too, and no proven state would be left. Held timers
 * fire only in a term in which their machine has had a call, which only a leader with the right
 * code logs. Entries alone decide that, so all members agree.
 */
export function after<F>(before: MachineCondition<F>, event: StatusEvent<F>): MachineCondition<F> {
  const { timerTerm } = before;
  switch (event.type) {
    case 'version':
      return { ...before, version: event.version, isStandIn: event.isStandIn };
    case 'provenance':
      return { ...before, isProven: event.isProven, differedIn: event.differedIn };
    case 'suspended':
      return { ...before, suspension: event.fault };
    case 'replacing':
      return { ...before, suspension: undefined };
    case 'disputed':
      return { ...before, dispute: before.dispute ?? event.fault };
    case 'resolved':
      return { ...before, dispute: undefined };
    case 'won':
    case 'lost':
      return { ...before, hasLost: event.type === 'lost' };
    case 'timers-held':
      return { ...before, timerTerm: event.isHeld ? 0 : undefined, refusesTicks: event.isHeld };
    case 'timers-restored':
      return { ...before, timerTerm: event.term };
    case 'called':
      if (timerTerm === undefined) return before;
      return { ...before, timerTerm: event.term, refusesTicks: false };
    case 'ticked':
      return { ...before, refusesTicks: timerTerm !== undefined && timerTerm !== event.term };
  }
}

export function statusOf(condition: MachineCondition<unknown>): MachineStatus {
  if (condition.suspension !== undefined) return 'suspended';
  if (condition.dispute !== undefined) return 'disputed';
  if (condition.hasLost) return 'outvoted';
  if (isOutvoted(condition)) return 'discredited';
  if (!condition.isStandIn) return 'sound';
  if (needsItsCode(condition)) return 'barred';
  return condition.isProven ? 'stand-in' : 'unproven';
}

/** What a verdict means for the member `self`. `dispute` creates the error for a dispute. */
export function eventsOfVerdict<F>(
  { basis, isUnequal, isWhole, losers, winners }: StateVerdict,
  reports: ReadonlyMap<string, MachineReport>,
  self: string,
  dispute: () => F,
): readonly StatusEvent<F>[] {
  const events: StatusEvent<F>[] = [];
  // Without a majority, or without a state that can be sent, the losers go on answering.
  const isBinding = basis !== 'leader' && winners.some((id) => !reports.get(id)?.isUnsaved);
  if (winners.includes(self)) events.push({ type: 'won' });
  else if (losers.includes(self) && isBinding) events.push({ type: 'lost' });
  if (basis === 'disputed') events.push({ type: 'disputed', fault: dispute() });
  else if (isWhole && !isUnequal) events.push({ type: 'resolved' });
  return events;
}

// The facts below also hold while a worse fault gives the status its name.

/** True if the state is outvoted or discredited. Reports tell the other members of that. */
export function isOutvoted({ differedIn, hasLost, isProven }: MachineCondition<unknown>): boolean {
  return hasLost || (differedIn > 0 && !isProven);
}

/** True once a stand-in, on any member, has differed from the code of the active version. */
export function needsItsCode({ differedIn, version }: MachineCondition<unknown>): boolean {
  return differedIn === version;
}

/** True if the active version needs its own code, and this member lacks that code. */
export function lacksItsCode(condition: MachineCondition<unknown>): boolean {
  return condition.isStandIn && needsItsCode(condition);
}

function row(
  ...[apply, answer, answerLogged, beRead, lead, snapshot, fireTimers]: readonly [
    boolean,
    boolean,
    boolean,
    boolean,
    Permissions['lead'],
    boolean,
    boolean,
  ]
): Permissions {
  return { apply, answer, answerLogged, beRead, lead, snapshot, fireTimers };
}

// What a verdict changes about the machine on this member.
import type { SupervisedMachine } from '../machines/supervised-machine.ts';
import {
  agreedUpTo,
  type MachineReport,
  provenUpTo,
  type StateVerdict,
  withAnswers,
} from '../rules/index.ts';
import { disputeOf } from './verdict-messages.ts';

export interface JudgedRound {
  /** The entry of the check. */
  readonly index: number;
  readonly reports: ReadonlyMap<string, MachineReport>;
  readonly verdict: StateVerdict;
  /** False if an earlier process has made this member's report, so it may be of another state. */
  readonly isOurs: boolean;
}

export function applyVerdict(
  supervised: SupervisedMachine,
  self: string,
  round: JudgedRound,
): void {
  const { index, isOurs, reports, verdict } = round;
  const { basis, isUnequal, isWhole, losers, winners } = verdict;
  const { name, provenance, version } = supervised;
  const all = [...reports.values()];
  const hasStandIns = all.some(({ isStandIn }) => isStandIn);
  const isAgreed = isWhole && !isUnequal;
  const canBeRepaired = winners.some((id) => reports.get(id)?.isUnsaved !== true);
  if (winners.includes(self)) supervised.isOutvoted = false;
  else if (losers.includes(self) && basis !== 'leader' && canBeRepaired)
    supervised.isOutvoted = true;
  if (basis === 'disputed') supervised.dispute ??= disputeOf(name, index, verdict);
  else if (isAgreed) supervised.dispute = undefined;

  const side = verdict.sides.find((ids) => isOurs && ids.includes(self)) ?? [];
  const answers = side.flatMap((id) => reports.get(id)?.provenance?.answers ?? []);
  provenance.update((before) => withAnswers(before, answers));
  if (verdict.isProven && side.length > 0 && winners.includes(self)) {
    provenance.update((before) => provenUpTo(before, index));
  }
  if (isAgreed) provenance.update((before) => agreedUpTo(before, index));

  const isKnown = all.some((each) => each.provenance?.differedIn === version);
  // Either all members have gone back to the earlier code, or the version has risen.
  const isOver = (isWhole && !hasStandIns) || provenance.differedIn < version;
  if (hasStandIns && (verdict.hasStandInDiffered || isKnown)) standInHasDiffered(supervised, all);
  else if (isOver && provenance.isProven)
    provenance.update((before) => ({ ...before, differedIn: 0 }));
}

/** The reports may be from before the version rose, and then name the earlier one. */
export function standInHasDiffered(
  supervised: SupervisedMachine,
  all: readonly MachineReport[],
): void {
  const differedIn = Math.max(...all.map(({ version }) => version ?? 0));
  supervised.provenance.update((before) => ({ ...before, differedIn }));
}

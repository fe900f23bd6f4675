// What a verdict changes about the provenance of the state on this member.

import { agreedUpTo, type MachineReport, provenUpTo, withAnswers } from '../../rules/index.ts';
import type { SupervisedMachine } from '../core/supervised-machine.ts';
import type { JudgedRound } from './rerun-guards.ts';

export function updateProvenance(
  supervised: SupervisedMachine,
  self: string,
  round: JudgedRound,
): void {
  const { index, isOurs, reports, verdict } = round;
  const { isUnequal, isWhole, winners } = verdict;
  const { record, version } = supervised;
  if (record === undefined) return;
  const { provenance } = record;
  const all = [...reports.values()];
  const hasStandIns = all.some(({ isStandIn }) => isStandIn);
  const isAgreed = isWhole && !isUnequal;
  const side = verdict.sides.find((ids) => isOurs && ids.includes(self)) ?? [];
  const answers = side.flatMap((id) => reports.get(id)?.provenance?.answers ?? []);
  provenance.update((before) => withAnswers(before, answers));
  if (verdict.isProven && side.length > 0 && winners.includes(self)) {
    provenance.update((before) => provenUpTo(before, index));
  }
  if (isAgreed) provenance.update((before) => agreedUpTo(before, index));

  const isKnown = all.some((each) => each.provenance?.differedIn === version);
  // Either all members have gone back to the earlier code, or the version has risen.
  const isOver = (isWhole && !hasStandIns) || supervised.condition.differedIn < version;
  if (hasStandIns && (verdict.hasStandInDiffered || isKnown)) standInHasDiffered(supervised, all);
  else if (isOver && supervised.condition.isProven)
    provenance.update((before) => ({ ...before, differedIn: 0 }));
}

/** The reports may be from before the version rose, and then name the earlier one. */
export function standInHasDiffered(
  supervised: SupervisedMachine,
  all: readonly MachineReport[],
): void {
  const differedIn = Math.max(...all.map(({ version }) => version ?? 0));
  supervised.record?.provenance.update((before) => ({ ...before, differedIn }));
}

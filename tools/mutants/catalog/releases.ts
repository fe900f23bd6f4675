// Bugs in the releases of defined machines, and in repairs between different codes.
import { fromRows, type Mutant, type Row } from '../mutant.ts';

const ROWS: readonly Row[] = [
  ["previous-is-ignored", "the newest definition runs on the state of an earlier version", "src/machines/defined/definition-chain.ts", "return isEarlier ? definitionFor(previous, version) : newest;", "return newest;"],
  ["new-cluster-migrates", "a new cluster begins with the oldest state, and runs every migration", "src/cluster/machines/defined-part.ts", "if (isNew) running.machine.beginAt?.(version);", ""],
  ["deleted-version-opens", "a folder opens although the definition of its version is deleted", "src/cluster/supervision/machine-files.ts", "later !== undefined && isDeletedIn(later, inForce)", "false"],
  ["lost-migration-passes", "an old folder skips a migration that was deleted with previous", "src/cluster/supervision/machine-files.ts", "if (lost !== undefined) throw", "if (false) throw"],
  ["old-caller-meets-new-input", "a changed command runs with the input of an old caller", "src/machines/defined/function-machine.ts", "since < handler.since && handler.refusesEarlier", "false"],
  ["migrate-is-not-tried", "a migration that throws ends the way back", "src/cluster/supervision/version-trials.ts", "copy.tryMigration(entry);", ""],
  ["stand-ins-outvote", "two members with newer code outvote the code of the version in force", "src/cluster/rules/comparison.ts", "const proven = sides.filter((side) => side.reports.some(isProven));", "const proven = sides;"],
  ["unproven-state-wins", "the stand-ins go on after the last proven state has gone", "src/cluster/rules/comparison.ts", "proven.length === 0 && hasDiffered && !isFinal", "false"],
  ["stand-in-keeps-leading", "a stand-in leads although a member with the earlier code runs", "src/cluster/supervision/stand-ins.ts", "if (isStandIn && this.isServing) this.#handOver(status);", ""],
  ["stand-in-answers-while-handing-over", "a stand-in logs calls until its handover has ended", "src/cluster/supervision/stand-ins.ts", "better?.serves.includes(name)", "better && false"],
  ["stand-in-answers-queries", "a stand-in answers queries although a member with the earlier code runs", "src/cluster/supervision/stand-ins.ts", "return supervised.needsItsCode || isUnknown || isServed || isRising;", "return false;"],
  ["stand-in-answers-after-differing", "a stand-in that has been repaired answers again", "src/cluster/supervision/stand-ins.ts", "if (needsItsCode) return supervised.distrust();", ""],
  ["stand-in-does-not-wait-for-its-version", "a single member takes a call before it has migrated", "src/cluster/supervision/stand-ins.ts", "return clock.now() < sinceMs + RISING_MS || this.#trials.isRunning(name);", "return false;"],
  ["tick-before-the-migration", "a single member fires its timers before it has migrated", "src/cluster/machines/cluster-machine.ts", "this.inForce.some(this.#defersTicks)", "false"],
  ["timers-are-not-held", "timers fire on stand-ins alone, and leave no proven state", "src/cluster/machines/timer-gate.ts", "return !this.isShut;", "return true;"],
  ["held-timers-never-fire", "timers stay held although the earlier code leads", "src/cluster/supervision/stand-ins.ts", "isHeld && timers.term !== term && served.includes(machine)", "false"],
  ["no-comparison-before-closing", "the last member with the earlier code leaves before the others know that they differ", "src/cluster/supervision/supervisor.ts", "compares && this.#peers.runOtherCode(each)", "false"],
  ["results-of-stand-ins-pass", "a stand-in with other results, but the same state, goes on answering", "src/cluster/rules/reports.ts", "return isUniform &&", "return false &&"],
  ["step-back-keeps-waiting", "calls wait in a correct release, because an earlier one had a mistake", "src/cluster/supervision/apply-verdict.ts", "(isWhole && !hasStandIns) ||", ""],
  ["no-warning-of-a-stand-in", "a member does not say that its release lacks previous", "src/cluster/supervision/supervisor.ts", "this.#standIns.warnAtStart();", ""],
  ["other-code-outvotes-results", "a majority with edited code replaces the state that has answered", "src/cluster/rules/comparison.ts", "isSaved(first) ? ['answered', first] : undefined", "undefined"],
  ["no-dispute", "a repair discards the results of one of two codes", "src/cluster/rules/comparison.ts", "answering.size > 1 && isRepeatable ? ['disputed'] : undefined", "undefined"],
  ["text-alone-suspends", "a command that reads a clock suspends its machine once a bundler changes its text", "src/cluster/rules/comparison.ts", "answering.size > 1 && isRepeatable ?", "answering.size > 1 ?"],
  ["late-verdict-discards-results", "a repair discards what its target has answered since the check", "src/cluster/rules/comparison.ts", "isBinding && hasSeveralCodes(ballot) &&", "false &&"],
  ["copy-is-a-vote", "a snapshot of a wrong state outvotes the right one", "src/cluster/rules/comparison.ts", "return counts ? id : (copyOf ?? id);", "return id;"],
  ["failures-do-not-count", "of two states, the one on which a command has thrown is kept", "src/cluster/rules/comparison.ts", "isTrusted, hasNotFailed, earliness", "isTrusted, earliness"],
];

export const RELEASES: readonly Mutant[] = fromRows('docs/guide/releases.md', ROWS);

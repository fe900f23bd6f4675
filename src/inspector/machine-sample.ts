// Builds the samples of the custom machines. Their verdicts are worded on the server, which
// keeps the page's script small.
import type { CallStats, MachineStats } from '../monitor/internal.ts';
import type { CallSample, MachineSample, TruncatedList } from './messages.ts';
import { partOf, short, shortName } from './part.ts';

type MachineWords = Pick<MachineSample, 'level' | 'text' | 'todo'>;

const MAX_MACHINES = 50;
const MAX_CALLS = 50;

const WORDS: Readonly<Record<Exclude<MachineStats['state'], 'ok'>, MachineWords>> = {
  waiting: {
    level: 'warn',
    text: 'It is not in force yet.',
    todo: 'Every member must be running, with this name in its option machines.',
  },
  unsaved: {
    level: 'bad',
    text: 'Its state cannot be saved, so snapshots and backups fail.',
    todo: "Remove the value that this member's log names.",
  },
  outvoted: {
    level: 'bad',
    text: 'Its state differs from that of a majority, so it gives no results here.',
    todo: "It is being repaired. This member's log has the details.",
  },
  suspended: {
    level: 'bad',
    text: 'It is suspended on this member.',
    todo: "This member's log has the cause. If no member can repair it, correct the code.",
  },
};

/**
 * Undefined if there are none. The messages of errors may quote values, so they are only shown with
 * `showValues`.
 */
export function machineSamples(
  all: readonly MachineStats[],
  member: string,
  showValues: boolean,
): TruncatedList<MachineSample> | undefined {
  if (all.length === 0) return undefined;
  const isGood = (stats: MachineStats) => Number(wordsOf(stats).level === 'good');
  const ranked = [...all].sort((one, other) => isGood(one) - isGood(other));
  return partOf(ranked, MAX_MACHINES, (stats) => {
    const { bytes, calls, comparison, fault, pendingTimers, version } = stats;
    const words = wordsOf(stats);
    const failedFirst = [...calls].sort((one, other) => +!one.errors - +!other.errors);
    return {
      ...words,
      ...(showValues && fault !== undefined && { text: `${words.text} Cause: ${short(fault)}.` }),
      name: shortName(stats.name),
      member,
      version,
      bytes,
      pendingTimers,
      compared: comparedText(stats),
      comparedAgeMs: comparison?.ageMs,
      calls: partOf(failedFirst, MAX_CALLS, (call) => callSample(call, showValues)),
    };
  });
}

function wordsOf(stats: MachineStats): MachineWords {
  const { codeVersion, comparison, isHandWritten, state, version } = stats;
  if (state !== 'ok') return WORDS[state];
  if (comparison?.isUnequal === true) {
    const todo = "It is being repaired. The members' logs have the details.";
    return { level: 'warn', text: 'The last comparison found different states.', todo };
  }
  if (codeVersion > version) {
    const text = `Version ${codeVersion} is not in force yet.`;
    return { level: 'warn', text, todo: 'It waits until every member runs code that has it.' };
  }
  return { level: 'good', text: isHandWritten ? 'It is written by hand.' : 'It works normally.' };
}

function comparedText({ comparison, isHandWritten, isInDigest }: MachineStats): string {
  if (isHandWritten) return isInDigest === true ? 'together with the keys' : 'never: no digest';
  if (comparison === undefined) return 'none yet';
  const { differing, isUnequal } = comparison;
  if (!isUnequal) return 'equal';
  return differing.length === 0 ? 'different' : short(`different on ${differing.join(', ')}`);
}

function callSample(stats: CallStats, showValues: boolean): CallSample {
  const { calls, errors, kind, lastError: last, name } = stats;
  const lastError = last && short(showValues ? `${last.name}: ${last.message}` : last.name);
  return { kind, name: shortName(name), calls, errors, lastError, errorAgeMs: last?.ageMs };
}

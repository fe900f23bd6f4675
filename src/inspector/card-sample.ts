// Builds the cards for consistency checks and engine tasks. Their wording is chosen on the server,
// which keeps the page's script small.
import type { CheckReport, CheckSummary, EngineTaskReport } from '../monitor/index.ts';
import type { CardSample, TruncatedList } from './messages.ts';
import { partOf, short, shortName } from './part.ts';

type Words = Pick<CardSample, 'level' | 'title' | 'text' | 'todo'>;

const MAX_CARDS = 20;
const MAX_ENDED = 3;
const LEVELS: Readonly<Record<EngineTaskReport['state'], CardSample['level']>> = {
  pending: 'good',
  running: 'good',
  completed: 'good',
  retrying: 'warn',
  failed: 'bad',
  paused: 'unknown',
  cancelled: 'unknown',
};
const RANKS = { bad: 0, warn: 1, good: 2, unknown: 2 };

/** Undefined if there is no check and no task. */
export function cardSamples(
  checks: readonly CheckReport[],
  tasks: readonly EngineTaskReport[],
  wallMs: number,
): TruncatedList<CardSample> | undefined {
  const latest = [...tasks].reverse().sort((one, other) => other.updatedAt - one.updatedAt);
  const open = latest.filter((task) => !hasEnded(task));
  const ended = latest.filter(hasEnded).slice(0, MAX_ENDED);
  const cards = [
    ...checks.map((check) => checkCard(check, wallMs)),
    ...[...open, ...ended].map((task) => taskCard(task, wallMs)),
  ].sort((one, other) => RANKS[one.level] - RANKS[other.level]);
  return cards.length === 0 ? undefined : partOf(cards, MAX_CARDS, (card) => card);
}

function hasEnded({ state }: EngineTaskReport): boolean {
  return state === 'completed' || state === 'cancelled';
}

function taskCard(task: EngineTaskReport, wallMs: number): CardSample {
  const { direction, done, failures, id, peer, reason, state, updatedAt } = task;
  return {
    level: LEVELS[state],
    title: `${shortName(id)}: ${state}`,
    text: `A ${direction === 'pull' ? 'pull from' : 'push to'} the site ${shortName(peer)}.`,
    todo: reason && short(reason),
    done: hasEnded(task) ? undefined : done,
    facts: [
      ['Done', done === undefined ? '–' : `${Math.floor(done * 100)} %`],
      ['Failed attempts', String(failures)],
    ],
    ageMs: Math.max(0, wallMs - updatedAt),
  };
}

function checkCard(check: CheckReport, wallMs: number): CardSample {
  const { failure, last, peer } = check;
  const words = wordsOf(check);
  return {
    ...words,
    title: `${shortName(peer)}: ${words.title}`,
    todo: failure ? `The last check failed: ${short(failure.message)}` : words.todo,
    facts: last === undefined || last.equal || last.isTruncated ? [] : factsOf(last),
    ageMs: Math.max(0, wallMs - ((last ?? failure)?.at ?? wallMs)),
  };
}

function wordsOf({ failure, last }: CheckReport): Words {
  if (last !== undefined && !last.equal) return differenceOf(last);
  if (failure === undefined) {
    return { level: 'good', title: 'keys are equal', text: 'The last check found no difference.' };
  }
  const text = last ? 'An earlier check found no difference.' : 'No check has been completed yet.';
  return { level: 'warn', title: 'cannot be checked', text };
}

function differenceOf(last: CheckSummary): Words {
  const { extra, isTruncated, keys, mismatch, missing, repaired } = last;
  if (isTruncated) {
    const text = 'The check stopped at maxInconsistencies, and repaired nothing.';
    return { level: 'bad', title: 'too many keys differ', text, todo: 'Find the cause first.' };
  }
  const count = missing + mismatch + extra;
  const found = count === 1 ? '1 key' : `${count} keys`;
  const text = `${keys.map(shortName).join(', ')}${count > keys.length ? ', …' : ''}`;
  if (repaired >= count) {
    const todo = 'The next check shows whether the sites are equal now.';
    return { level: 'warn', title: `${found} repaired`, text, todo };
  }
  const todo =
    "Resolve open conflicts. For other keys, check with repair: 'resolve' at both sites.";
  return { level: 'bad', title: `${found} ${count === 1 ? 'differs' : 'differ'}`, text, todo };
}

function factsOf({ extra, mismatch, missing, repaired }: CheckSummary): CardSample['facts'] {
  return [
    ['Only there', String(missing)],
    ['Only here', String(extra)],
    ['Different', String(mismatch)],
    ['Repaired', String(repaired)],
  ];
}

// Compares the journals of an upgrade with what the members have at its end. It uses nothing from
// src.
import { isDeepStrictEqual } from 'node:util';
import { type Ended, endedCalls, fitsOutcome } from '../processes/calls.ts';
import {
  type CallDetails,
  COUNTER,
  type JournalLine,
  LOCAL,
  type MemberState,
  SHARED,
  type Stage,
} from './journal.ts';

type EndedCall = Ended<CallDetails>;

/** Returns a sentence for each broken promise about the data. */
export function judgeStates(
  journal: readonly JournalLine[],
  states: readonly MemberState[],
): readonly string[] {
  const calls = endedCalls<CallDetails>(journal);
  const ofMembers = states.flatMap((state) => {
    const own = calls.filter(({ key, site }) => site === state.site || isShared(key));
    const findings = [judgeKeys, judgeLedger, judgeBooks, judgeCounter, judgeJobs].flatMap(
      (judge) => [...judge(own, state)],
    );
    return findings.map((finding) => `${state.member}: ${finding}`);
  });
  return [...ofMembers, ...judgeEquality(states)];
}

/** Returns a sentence for each call that a stage has wrongly served or refused. */
export function judgeStages(journal: readonly JournalLine[]): readonly string[] {
  const calls = endedCalls<CallDetails>(journal);
  return journal.flatMap((stage) => {
    if (stage.type !== 'stage') return [];
    const own = calls.filter((call) => call.stage === stage.name);
    if (own.length === 0) return [`${stage.name}: no call was made`];
    const groups = Map.groupBy(own, ({ kind, process }) => `${kind} of ${process}`);
    return [...groups].flatMap(([name, group]) => {
      const finding = judgeGroup(stage, group);
      return finding === undefined ? [] : [`${stage.name}: ${name} ${finding}`];
    });
  });
}

/** The calls of one kind that one process has made in a stage. */
function judgeGroup({ versions }: Stage, calls: readonly EndedCall[]): string | undefined {
  const { code, error, kind, outcome, site } = calls.at(-1) as EndedCall;
  const confirmed = calls.filter((call) => call.outcome === 'confirmed');
  if (kind === 'append-v2' && versions[site].ledger < 2) {
    if (confirmed.length > 0) return 'was confirmed before its version was in force';
    const isClean = code === 'ERR_VERSION_UNSUPPORTED' && outcome === 'not-applied';
    return isClean ? undefined : `was not refused cleanly: ${code}, ${outcome}, ${error}`;
  }
  if (confirmed.length === 0) return `failed: ${code}, ${error}`;
  if (kind !== 'burst') return undefined;
  const isBatched = new Set(confirmed.map(({ index }) => index)).size < confirmed.length;
  return isBatched ? undefined : 'shared no log entry';
}

function* judgeKeys(calls: readonly EndedCall[], { keys }: MemberState): Generator<string> {
  const deletions = calls.filter(({ kind }) => kind === 'delete-prefix');
  const unexplained = new Set(Object.keys(keys));
  unexplained.delete(`${LOCAL}/${COUNTER}`);
  for (const { id, key, kind, outcome } of calls) {
    if (key === undefined || kind === 'delete-prefix') continue;
    unexplained.delete(key);
    const stored = keys[key];
    const deletion = deletions.find((one) => key.startsWith(one.key as string))?.outcome;
    if (stored === undefined) {
      const mayBeGone = kind === 'short-ttl' || (deletion ?? 'not-applied') !== 'not-applied';
      if (outcome === 'confirmed' && !mayBeGone) yield `${key} was confirmed, and is missing`;
    } else if (outcome === 'not-applied') yield `${key} was refused, and exists`;
    else if (kind === 'short-ttl') yield `${key} has not expired`;
    else if (deletion === 'confirmed') yield `${key} was deleted, and exists`;
    else if (stored.version !== 1) yield `${key} was written ${stored.version} times`;
    else if (kind !== 'transaction' && stored.value !== id) yield `${key} has a wrong value`;
  }
  for (const key of unexplained) yield `${key} exists, and is in no journal`;
}

function judgeLedger(calls: readonly EndedCall[], { ledger }: MemberState): Generator<string> {
  const appends = calls.filter(({ kind }) => kind === 'append' || kind === 'append-v2');
  return judgeIds('the ledger', appends, ledger);
}

function* judgeBooks(calls: readonly EndedCall[], { books }: MemberState): Generator<string> {
  for (const { cover, ids, isConverted, name } of books) {
    const title = `the book '${name}'`;
    yield* judgeIds(
      title,
      calls.filter(({ kind }) => kind === `enter-${name}`),
      ids,
    );
    if (!isConverted) yield `${title} keeps the changes of a command that throws`;
    if (cover !== undefined) yield `${title} has its deleted field again`;
  }
}

function* judgeIds(
  title: string,
  calls: readonly EndedCall[],
  ids: readonly string[],
): Generator<string> {
  const unexplained = Map.groupBy(ids, (id) => id);
  for (const { id, outcome } of calls) {
    const count = unexplained.get(id)?.length ?? 0;
    unexplained.delete(id);
    if (!fitsOutcome(outcome, count)) yield `${title} has ${id} (${outcome}) ${count} times`;
  }
  for (const id of unexplained.keys()) yield `${title} has ${id}, which is in no journal`;
}

/** Each transaction stores the count that it has reached, so the counts are 1, 2, 3 and so on. */
function* judgeCounter(calls: readonly EndedCall[], { keys }: MemberState): Generator<string> {
  const counts = calls
    .flatMap(({ key = '', kind }) => (kind === 'transaction' ? (keys[key] ?? []) : []))
    .map(({ value }) => Number(value))
    .sort((a, b) => a - b);
  const counter = keys[`${LOCAL}/${COUNTER}`]?.value ?? 0;
  if (counter !== counts.length) yield `${counts.length} transactions have counted to ${counter}`;
  const wrong = counts.findIndex((count, at) => count !== at + 1);
  if (wrong >= 0) yield `transaction ${wrong + 1} has stored the count ${counts[wrong]}`;
}

function* judgeJobs(calls: readonly EndedCall[], { keys }: MemberState): Generator<string> {
  const runs = calls.flatMap(({ key = '', kind }) => (kind === 'job-run' && keys[key] ? key : []));
  for (const [run, all] of Map.groupBy(runs, (key) => key.slice(0, key.lastIndexOf('/')))) {
    if (all.length > 1) yield `${run} was recorded ${all.length} times`;
  }
}

function* judgeEquality(states: readonly MemberState[]): Generator<string> {
  const sharedOf = ({ keys }: MemberState) =>
    Object.fromEntries(Object.entries(keys).filter(([key]) => isShared(key)));
  for (const state of states) {
    const first = states.find(({ site }) => site === state.site) as MemberState;
    const other = first === state ? (states[0] as MemberState) : first;
    const isEqual =
      first === state
        ? isDeepStrictEqual(sharedOf(state), sharedOf(other))
        : isDeepStrictEqual(
            [state.keys, state.ledger, state.books],
            [other.keys, other.ledger, other.books],
          );
    if (!isEqual) yield `${state.member} differs from ${other.member}`;
  }
}

function isShared(key: string | undefined): boolean {
  return key?.startsWith(`${SHARED}/`) === true;
}

// Checks the history of a soak test against what the guides promise. It uses nothing from src.
import { isDeepStrictEqual } from 'node:util';
import { fitsOutcome } from '../processes/calls.ts';
import { byKey, type EndedCall, type History, keysAt, revisionOf } from './history.ts';
import { CALL_KINDS, linesOf } from './journal.ts';
import { judgePayments, judgeStatements } from './judge-ledger.ts';
import { judgeRestores } from './judge-restores.ts';

/** No fault lasts nearly as long. A load that has stopped would hide both mistakes and leaks. */
const LONGEST_STALL_MS = 120_000;

type Rule = (history: History) => Iterable<string>;

const RULES: readonly Rule[] = [
  judgeRun,
  judgeCompleteness,
  judgeCalls,
  judgeBalances,
  judgeTimers,
  judgeMessages,
  judgeReleases,
  judgeTokens,
  judgeFencing,
  judgeJob,
  judgeWatches,
  judgeLiveQueries,
  judgeStates,
  judgePayments,
  judgeStatements,
  judgeRestores,
  judgeProgress,
];

/** Returns a sentence for each broken promise. */
export function judge(history: History): readonly string[] {
  return RULES.flatMap((rule) => [...rule(history)]);
}

/** The writes that were refused because their process had been paused while it held the lock. */
export function fencedAfterPause({ calls, journal }: History): readonly EndedCall[] {
  const pauses = linesOf(journal, 'fault').filter(({ action }) => action === 'pause');
  return calls.filter(
    ({ code, outcome, token }) =>
      outcome === 'not-applied' &&
      code === 'ERR_CONDITION' &&
      token !== undefined &&
      pauses.some((pause) => pause.token === token),
  );
}

function* judgeRun({ journal }: History): Generator<string> {
  for (const { message, process } of linesOf(journal, 'failure')) yield `${process}: ${message}`;
  for (const type of ['begin', 'end', 'state', 'restored'] as const) {
    if (linesOf(journal, type).length === 0) yield `the run is incomplete: it has no ${type} line`;
  }
}

/** The other rules count in the history, so they need all of it. */
function* judgeCompleteness({ events, writes }: History): Generator<string> {
  for (const [key, versions] of Map.groupBy(writes.flat(), (version) => version.key)) {
    const gap = versions.findIndex(({ version }, at) => version !== at + 1);
    if (gap >= 0) yield `the history of ${key} lacks version ${gap + 1}`;
  }
  const gap = events.findIndex(({ number }, at) => number !== at + 1);
  if (gap >= 0) yield `the history of the machine lacks event ${gap + 1}`;
}

function* judgeCalls({ calls, strayIds }: History): Generator<string> {
  for (const { appliedAt, id, kind, outcome } of calls) {
    const count = appliedAt.length;
    if (!fitsOutcome(outcome, count)) yield `${kind} ${id} (${outcome}) was applied ${count} times`;
  }
  for (const id of strayIds) yield `${id} was applied, and is in no journal`;
}

function* judgeBalances({ journal, writes }: History): Generator<string> {
  const balances = new Map<string, number>();
  let total = 0;
  for (const versions of writes) {
    const before = total;
    for (const { key, value } of versions) {
      total += (value.balance ?? 0) - (balances.get(key) ?? 0);
      balances.set(key, value.balance ?? 0);
    }
    if (total !== before) {
      yield `revision ${revisionOf(versions)} has changed the sum of balances by ${total - before}`;
    }
  }
  for (const line of linesOf(journal, 'live')) {
    if (line.total !== 0) yield `${line.process}: the balances in live add up to ${line.total}`;
  }
}

function* judgeTimers({ events }: History): Generator<string> {
  const ends = events.filter(({ cancelled, kind }) => kind === 'fire' || cancelled !== undefined);
  const endsByTimer = Map.groupBy(ends, ({ cancelled, id }) => cancelled ?? id);
  for (const { delayMs = 0, id, kind, timeMs } of events) {
    if (kind !== 'set-timer') continue;
    const own = endsByTimer.get(id) ?? [];
    endsByTimer.delete(id);
    const fired = own.filter((end) => end.kind === 'fire');
    if (own.length !== 1) {
      const cancelled = own.length - fired.length;
      yield `timer ${id} has fired ${fired.length} times, and was cancelled ${cancelled} times`;
    } else if (fired.some((end) => end.timeMs < timeMs + delayMs)) {
      yield `timer ${id} has fired early`;
    }
  }
  for (const id of endsByTimer.keys()) yield `timer ${id} has ended, and was never set`;
}

function* judgeMessages({ events, journal }: History): Generator<string> {
  const receipts = new Set(
    linesOf(journal, 'handled').map(({ id, receipt }) => `${id} ${receipt}`),
  );
  const ofMessages = events.filter(({ kind }) => kind === 'send' || kind === 'delivered');
  for (const [id, own] of Map.groupBy(ofMessages, (event) => event.id)) {
    const kinds = own.map(({ kind }) => kind).join(', ');
    if (kinds !== 'send, delivered') yield `message ${id} has the events ${kinds}`;
    else if (!receipts.has(`${id} ${own[1]?.receipt}`)) {
      yield `message ${id} has ended with a receipt that no handler gave`;
    }
  }
}

function* judgeReleases({ events, journal }: History): Generator<string> {
  const back = events.find(({ version }, at) => version < (events[at - 1]?.version ?? 0));
  if (back !== undefined) yield `event ${back.number} is from the earlier version ${back.version}`;
  for (const { version } of linesOf(journal, 'release')) {
    if (!events.some((event) => event.version === version)) yield `version ${version} never ran`;
  }
}

function* judgeTokens({ journal, writes }: History): Generator<string> {
  const grants = linesOf(journal, 'grant').toSorted((a, b) => b.token - a.token);
  let firstLargerMs = Infinity;
  for (const [at, { askedMs, atMs, token }] of grants.entries()) {
    if (token === grants[at + 1]?.token) yield `token ${token} was granted twice`;
    if (firstLargerMs < askedMs) yield `token ${token} was granted after a larger one`;
    if (token !== grants[at + 1]?.token) firstLargerMs = Math.min(firstLargerMs, atMs);
  }
  const written = writes.flat().flatMap(({ value }) => value.token ?? []);
  for (const [at, token] of written.entries()) {
    const before = written[at - 1] ?? 0;
    if (token < before) yield `a write with token ${token} follows one with token ${before}`;
  }
}

function* judgeFencing(history: History): Generator<string> {
  const grants = linesOf(history.journal, 'grant');
  for (const { appliedAt, atMs, id, token } of history.calls) {
    if (token === undefined || appliedAt.length === 0) continue;
    if (grants.some((grant) => grant.token > token && grant.atMs < atMs)) {
      yield `${id} was applied, although its lock had passed to another holder`;
    }
  }
  if (fencedAfterPause(history).length === 0) yield 'no write of a paused holder was fenced';
}

function* judgeJob({ writes }: History): Generator<string> {
  const dueTimes = writes.flat().flatMap(({ value }) => value.dueMs ?? []);
  for (const [dueMs, { length }] of Map.groupBy(dueTimes, String)) {
    if (length > 1) yield `the run that was due at ${dueMs} was recorded ${length} times`;
  }
}

/** Each watch delivers a part of the history without a gap, up to its end if the process lives. */
function* judgeWatches({ journal, writes }: History): Generator<string> {
  const survivors = new Set(linesOf(journal, 'state').map(({ process }) => process));
  const watches = Map.groupBy(linesOf(journal, 'watched'), ({ process }) => process);
  for (const process of new Set([...watches.keys(), ...survivors])) {
    const own = watches.get(process)?.map(({ versions }) => versions) ?? [];
    const first = writes.findIndex((one) => revisionOf(one) >= revisionOf(own[0] ?? []));
    const wrong = own.find((one, at) => !isDeepStrictEqual(one, writes[first + at]));
    if (wrong !== undefined) {
      yield `${process}: the watch departs from the history at revision ${revisionOf(wrong)}`;
    } else if (survivors.has(process) && first + own.length < writes.length) {
      yield `${process}: the watch has not delivered the last revision`;
    }
  }
}

function* judgeLiveQueries({ events, journal }: History): Generator<string> {
  const results = Map.groupBy(linesOf(journal, 'events'), ({ process }) => process);
  const byNumber = new Map(events.map((event) => [event.number, event]));
  for (const [process, own] of results) {
    const back = own.find(({ count }, at) => count < (own[at - 1]?.count ?? 0));
    if (back !== undefined) yield `${process}: the live query has gone back to ${back.count}`;
    const read = own.flatMap((line) => line.events);
    const other = read.find((event) => !isDeepStrictEqual(event, byNumber.get(event.number)));
    if (other !== undefined) yield `${process}: event ${other.number} differs from the history`;
  }
  for (const { process } of linesOf(journal, 'state')) {
    if (results.get(process)?.at(-1)?.count !== events.at(-1)?.number) {
      yield `${process}: the live query has not delivered the last result`;
    }
  }
}

/** All are compared with the end of the history, and so with each other. */
function* judgeStates(history: History): Generator<string> {
  const expected = keysAt(history, Infinity);
  const values = Object.fromEntries([...expected].map(([key, { value }]) => [key, value]));
  const states = linesOf(history.journal, 'state');
  const kept = Math.max(1, ...states.map(({ events }) => events.length));
  for (const { events, keys, live, pending, process } of states) {
    if (!isDeepStrictEqual(byKey(keys), expected)) yield `${process} ends with other keys`;
    if (!isDeepStrictEqual(live, values)) yield `${process} ends with other values in live`;
    if (pending > 0 || !isDeepStrictEqual(events, history.events.slice(-kept))) {
      yield `${process} ends with another state of the machine`;
    }
  }
}

/** Any process may run the job. Each one that lives at the end must have kept making the others. */
function* judgeProgress({ calls, journal }: History): Generator<string> {
  const endMs = linesOf(journal, 'end')[0]?.atMs ?? 0;
  const findStall = (all: readonly EndedCall[], kind: string) => {
    const applied = all.filter((call) => call.kind === kind && call.appliedAt.length > 0);
    const beginMs = all.reduce((first, { atMs }) => Math.min(first, atMs), endMs);
    const times = [beginMs, ...applied.map(({ atMs }) => atMs), endMs].sort((a, b) => a - b);
    return times.some((atMs, at) => atMs - (times[at - 1] ?? atMs) > LONGEST_STALL_MS);
  };
  const stall = `was applied for over ${LONGEST_STALL_MS / 1000} s`;
  for (const kind of CALL_KINDS) {
    if (!calls.some((call) => call.kind === kind && call.appliedAt.length > 0)) {
      yield `no ${kind} was ever applied`;
    }
  }
  if (findStall(calls, 'job-run')) yield `no job-run ${stall}`;
  for (const { process } of linesOf(journal, 'state')) {
    const own = calls.filter((call) => call.process === process);
    for (const kind of CALL_KINDS) {
      if (kind !== 'job-run' && findStall(own, kind)) yield `${process}: no ${kind} ${stall}`;
    }
  }
}

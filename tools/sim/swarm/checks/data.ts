// The promises about the data of a running cluster.
import { isDeepStrictEqual } from 'node:util';
import { RECENT_ROWS } from '../application/shop.ts';
import { type Call, type History, NEVER, type State } from '../history.ts';
import { type Finding, seconds } from './check.ts';
import { clockSlackMs, isRolledBack, mayBeLost } from './excuses.ts';

export function* confirmedIsKept(history: History): Iterable<Finding> {
  const { calls, finalState } = history;
  for (const { host, id, outcome, startMs } of calls) {
    const write =
      outcome === 'absent' &&
      calls.find((each) => each.id === id && each.kind !== 'read' && each.outcome === 'confirmed');
    if (write && !mayBeLost(history, write)) {
      yield ['stale read', `${host} misses ${id} at ${seconds(startMs)}`];
    }
  }
  for (const { endMs, id } of finalState ? lostCalls(history, finalState, NEVER) : []) {
    yield ['lost', `${id} was confirmed at ${seconds(endMs)}`];
  }
}

/** The calls that were confirmed before `untilMs`, and that the state lacks without an excuse. */
export function lostCalls(history: History, state: State, untilMs: number): Call[] {
  const ids = idsIn(state);
  return [...history.confirmed('write'), ...history.confirmed('order')].filter(
    (call) => call.endMs < untilMs && !ids.has(call.id) && !mayBeLost(history, call),
  );
}

export function* appliedOnce({ additions, calls, finalState }: History): Iterable<Finding> {
  for (const { answer, machine } of additions) {
    if (answer === undefined || answer.count <= answer.calls) continue;
    yield ['an addition twice', `the ${machine} is at ${answer.count} after ${answer.calls} calls`];
  }
  if (finalState === undefined) return;
  for (const key of finalState.rewritten) yield ['a write twice', `${key} has several versions`];
  const { count, orders } = finalState.shop;
  if (count !== orders.length) yield ['twice', `${orders.length} orders have run ${count} times`];
  const ids = idsIn(finalState);
  for (const { id, kind, outcome } of calls) {
    if (kind !== 'read' && outcome === 'refused' && ids.has(id)) yield ['refused', `${id} exists`];
  }
}

export function* membersAgree({ final, finalState, warnings }: History): Iterable<Finding> {
  for (const [host, state] of final?.states ?? []) {
    if (!isDeepStrictEqual(state, finalState)) yield ['final state', `${host} reads another state`];
  }
  // A repair would hide the divergence from the final state.
  for (const { host, message } of warnings) {
    if (/diverge|suspended/.test(message)) yield ['logged', `${host} logs: ${message}`];
  }
}

export function* indexIsRight({ finalState }: History): Iterable<Finding> {
  const { indexed, orders = [], recent } = finalState?.shop ?? {};
  const scanned = orders.filter(({ group }) => group === 0).map(({ id }) => id);
  if (indexed !== undefined && !isDeepStrictEqual(indexed.toSorted(), scanned.sort())) {
    yield ['unlike a scan', `the index has ${indexed}, and a scan finds ${scanned}`];
  }
  const latest = orders.slice(-RECENT_ROWS).map(({ place }) => place);
  if (recent !== undefined && !isDeepStrictEqual(recent, latest)) {
    yield ['of a kept table', `the index has ${recent}, and the latest orders are ${latest}`];
  }
}

export function* liveQueryFollows({ final, watches }: History): Iterable<Finding> {
  for (const { counts, failure, host } of watches) {
    const older = counts.find((count, at) => count < (counts[at - 1] ?? 0));
    if (older !== undefined) yield ['goes back', `${host} goes back to ${older}`];
    if (failure !== undefined) yield [failure.code, `${host}: ${failure.message}`];
  }
  for (const [host, { shop }] of final?.states ?? []) {
    const counts = watches.findLast((watch) => watch.host === host)?.counts;
    if (counts && counts.at(-1) !== shop.count) {
      yield ['stale', `${host} has ${counts.at(-1)} of ${shop.count}`];
    }
  }
}

export function* versionWaits({ samples }: History): Iterable<Finding> {
  for (const { activeVersion, atMs, members } of samples) {
    const behind = members.find(
      ({ isChanging, version }) => !isChanging && version < activeVersion,
    );
    if (behind === undefined) continue;
    const kind = behind.hasLostData ? 'a member that heals' : 'a sound member';
    return yield [
      kind,
      `version ${activeVersion} is active without ${behind.id} at ${seconds(atMs)}`,
    ];
  }
}

export function* versionStarts(history: History): Iterable<Finding> {
  const { final, finalState, finalTallyVersion } = history;
  // A state without a shop has the version 0.
  const versions = { shop: finalState?.shop.version || undefined, tally: finalTallyVersion };
  for (const [machine, active] of Object.entries(versions)) {
    if (final === undefined || active === undefined || active >= final.version) continue;
    yield ['never', `all members have version ${final.version}, but the ${machine} runs ${active}`];
  }
}

export function* purgeReachesAll(history: History): Iterable<Finding> {
  for (const purge of history.purges) {
    if (purge.files.length > 0) yield ['a file is left', `${purge.files} has ${purge.secret}`];
  }
}

/** backups.md: the date holds only if later backups succeed, and by the clocks of that time. */
export function* purgeDateHolds(history: History): Iterable<Finding> {
  if (history.hasEvent('store-hangs', 'clock-step', 'boot-clock')) return;
  for (const purge of history.purges.filter((each) => !isRolledBack(history, each))) {
    for (const name of purge.overdueBackups) {
      yield [`a ${name.split('.').at(-1)} file is left`, `${name} has ${purge.secret}`];
    }
  }
}

export function idsIn({ keys, shop }: State): Set<string> {
  return new Set([...keys, ...shop.orders.map(({ id }) => id)]);
}

export function* undoRestores(history: History): Iterable<Finding> {
  for (const undo of history.undos) {
    if (undo.outcome === 'restored' || mayBeLost(history, undo)) continue;
    // backups.md: a purge ends the undo of a namespace with a deleted key, as after an expiry.
    const mayHaveExpired =
      undo.endMs - undo.startMs + clockSlackMs(history, undo.endMs) > undo.ttlMs;
    const mayBePurged = mayHaveExpired && history.hasEvent('purge');
    if (undo.outcome === 'compacted' && mayBePurged) continue;
    yield [undo.outcome, `the undo of ${undo.id}`];
  }
}

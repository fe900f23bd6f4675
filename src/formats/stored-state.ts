// Combines the content of a log store and of a snapshot store. A received snapshot is durable
// before the log is reset, so a crash in between leaves a log that does not fit. It is corrected
// here, so that nothing has to be atomic across the two stores.
import type {
  LogWrite,
  SnapshotStore,
  StoredLog,
  StoredSnapshot,
  TermRun,
} from '../contracts/index.ts';
import { CoxswainError } from '../errors.ts';
import { storeCall, storeError } from '../host/index.ts';

/** A log, with the snapshot that replaces the entries before it. */
export interface StoredState {
  readonly log: StoredLog;
  readonly snapshot: StoredSnapshot | undefined;
  /** The correction, which must be written to the log store before anything else. */
  readonly correction: Pick<LogWrite, 'reset' | 'hardState'>;
}

/** Throws ERR_STORE_… if the two stores contradict each other. */
export async function loadState(log: StoredLog, snapshots: SnapshotStore): Promise<StoredState> {
  const snapshot = await storeCall('load a snapshot', () => snapshots.latest());
  const mistake = mistakeIn(log);
  if (mistake !== undefined) throw storeError('load', new Error(`load() has returned ${mistake}`));
  checkLog(log);
  const state = reconcile(log, snapshot);
  if (log.meta !== undefined) return state;
  if (log.last.index > 0 || log.hardState.term > 0) {
    throw corrupt('the store has a log but no identity record');
  }
  if (snapshot !== undefined) {
    throw corrupt(`there is snapshot ${snapshot.id}, but the log is empty: it was lost`);
  }
  return state;
}

/** Finds what no damage explains, but a mistake in the store's code does. */
function mistakeIn(log: StoredLog): string | undefined {
  const { base, configIndexes, hardState, last, meta, runs, sizes } = log ?? {};
  const numbers = {
    base: [base?.index, base?.term],
    last: [last?.index, last?.term],
    hardState: [hardState?.term, hardState?.commit],
    runs: runs?.flatMap(({ from, term }) => [from, term]),
    sizes,
    configIndexes,
  };
  for (const [name, values] of Object.entries(numbers)) {
    if (!values?.every(Number.isSafeInteger)) return `${name} with a value that is not a number`;
  }
  if (meta !== undefined && !ArrayBuffer.isView(meta)) {
    return 'meta that is neither bytes nor undefined';
  }
  const ascends = (all: readonly number[]) => all.every((one, at) => one > (all[at - 1] ?? -1));
  if (!ascends(runs.map(({ from }) => from))) return 'runs that are not in ascending order';
  return ascends(configIndexes) ? undefined : 'configIndexes that are not in ascending order';
}

function checkLog({ base, hardState, last, sizes }: StoredLog): void {
  if (hardState.commit > last.index || sizes.length !== last.index - base.index) {
    const commit = `entries up to ${hardState.commit} were committed`;
    throw corrupt(`the store ends at entry ${last.index}, but ${commit}`);
  }
  if (last.term > hardState.term) {
    const term = `its term is ${hardState.term}`;
    throw corrupt(`the store holds an entry of term ${last.term}, but ${term}`);
  }
}

function reconcile(log: StoredLog, snapshot: StoredSnapshot | undefined): StoredState {
  const { base, hardState, last } = log;
  if ((snapshot?.index ?? 0) < base.index) {
    const found = snapshot === undefined ? 'no snapshot' : `only one of entry ${snapshot.index}`;
    throw corrupt(`the log begins after entry ${base.index}, and there is ${found}`);
  }
  if (snapshot === undefined) return { log, snapshot, correction: {} };
  const { index, term } = snapshot;
  const commit = Math.max(hardState.commit, index);
  if (index <= last.index && termOf(log, index) === term) {
    return { log: { ...log, hardState: { ...hardState, commit } }, snapshot, correction: {} };
  }
  if (index <= hardState.commit) {
    throw corrupt(`entry ${index} is committed in another term than snapshot ${snapshot.id} says`);
  }
  // The log continues another history than the snapshot's (Raft, figure 13, rule 7).
  const reset = { index, term };
  const isNewTerm = term > hardState.term;
  const votedFor = isNewTerm ? undefined : hardState.votedFor;
  const corrected = { term: Math.max(hardState.term, term), votedFor, commit };
  const empty = { runs: [], sizes: [], configIndexes: [], lastTimeMs: 0 };
  return {
    log: { ...log, ...empty, hardState: corrected, base: reset, last: reset },
    snapshot,
    correction: { reset, hardState: corrected },
  };
}

function termOf({ base, runs }: StoredLog, index: number): number {
  const run = runs.findLast(({ from }: TermRun) => from <= index);
  return run?.term ?? base.term;
}

function corrupt(message: string): CoxswainError {
  return new CoxswainError('ERR_STORE_CORRUPT', message);
}

// Follows a transactional machine through its log, without the machine's definition, and describes
// each step. It keeps the state, the patches and the position, and on request the messages.
import type { ApplyContext } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import type { ExchangeReply } from '../effects/outbox/outbox-calls.ts';
import { kindOfReply, type MachineReply, REFUSED, THREW, unwrap } from '../envelopes/envelopes.ts';
import { applyPatch } from '../inspection/apply-patch.ts';
import { isPatchRequest } from '../inspection/patch-calls.ts';
import { readTypedJson } from '../inspection/typed-json-reader.ts';
import { applyRows } from '../recorder/index.ts';
import { type KeptTables, moveTables } from '../releases/outlines/kept-tables.ts';
import type { MachineContents } from '../state/machine-snapshot.ts';
import type { PatchRecord } from '../state/patch-log.ts';
import { SnapshotLoader } from '../state/snapshot-loader.ts';
import { type IndexScope, withIndexScope } from '../values/large-map/index-scope.ts';
import { applyChanges } from './apply-changes.ts';
import { type RecordedStep, replyOfStep } from './change-set.ts';
import { type LoggedChanges, unpackChanges } from './logged-changes.ts';
import { applyAndCompare, type ChangedRow, compareStates, type PathFilter } from './row-changes.ts';

/** One step of a transactional machine that has succeeded. */
export interface HistoryRecord {
  /** The log index of its entry. Several steps can share one. */
  readonly index: number;
  /** The time of day in ms since 1970. */
  readonly atMs: number;
  /** The name of the caller's token, or else the ID of the member. A timer has none. */
  readonly by: string | undefined;
  readonly kind: 'command' | 'timer' | 'done' | 'failed' | 'patch' | 'migrate';
  /** That of the command, the timer or the message; otherwise the kind. */
  readonly name: string;
  /** For a patch its reason, and for a migration the two versions. */
  readonly input?: unknown;
  /** Present in place of an input of over 4 KiB: its length. */
  readonly inputBytes?: number;
  readonly changes: readonly ChangedRow[];
}

export type StepTitle = Pick<HistoryRecord, 'atMs' | 'by' | 'index' | 'kind' | 'name'>;

export interface StepObserver {
  /** Only wanted steps are compared, which takes most of the time. */
  wantsStep(title: StepTitle): boolean;
  readonly wantsPath: PathFilter;
  found(record: HistoryRecord): void;
  /** Gets the number of each message that a consumer is given, and the index of that entry. */
  handedOut?(number: number, index: number): void;
}

/** A patch is refused by a unique index, so the indexes are built here too. */
const SCOPE: IndexScope = {
  supports: () => true,
  accepts: () => true,
  admit: () => undefined,
  warn: () => undefined,
  defer(build) {
    while (!build());
  },
};

export class RecordedMachine {
  #contents: MachineContents;

  static loader(): SnapshotLoader {
    return new SnapshotLoader({ supported: Number.POSITIVE_INFINITY });
  }

  /** Undefined if the state in the loader is that of a machine that logs commands. */
  static from(loader: SnapshotLoader): RecordedMachine | undefined {
    const contents = withIndexScope(SCOPE, () => loader.finish(), undefined);
    return contents?.position === undefined ? undefined : new RecordedMachine(contents);
  }

  private constructor(contents: MachineContents) {
    this.#contents = contents;
  }

  /** Throws ERR_FRAME if the earlier version lacks one of the tables. */
  takeTables(earlier: RecordedMachine | undefined, kept: KeptTables): void {
    const old = earlier === undefined ? undefined : earlier.#contents.state;
    withIndexScope(SCOPE, () => moveTables(old, this.#contents.state, kept), undefined);
  }

  /** Describes the start of this version. `earlier` is undefined if its state is not known. */
  started(
    title: StepTitle,
    earlier: { readonly version: number; readonly machine: RecordedMachine | undefined },
    observer: StepObserver,
  ): void {
    if (!observer.wantsStep(title)) return;
    const { machine, version: from } = earlier;
    const { state, version: to } = this.#contents;
    const old = machine === undefined ? undefined : machine.#contents.state;
    const isKnown = machine !== undefined || from === 0;
    const changes = isKnown ? compareStates(old, state, observer.wantsPath) : [];
    observer.found({ ...title, input: { from, to }, changes });
  }

  /** Does what `TransactionalMachine.commit` does to the rows. */
  commit(logged: LoggedChanges, entry: ApplyContext, observer: StepObserver): void {
    const { index } = entry;
    const { position, state } = this.#contents;
    const set = unpackChanges(logged);
    const { aheadMs, base, by: caller, steps, timeMs } = set;
    if (position?.head !== base) return;
    position.head = index;
    const take = (at: number) => {
      const { error, input, kind, name, rows } = steps[at] as RecordedStep;
      const by = kind === 'timer' ? undefined : caller;
      const title = { index, atMs: timeMs + aheadMs, by, kind, name };
      const hasFailed = error !== undefined || isFailure(replyOfStep(set, at));
      if (hasFailed || !observer.wantsStep(title)) return rows && applyRows(state, rows);
      const changes = rows === undefined ? [] : applyAndCompare(state, rows, observer.wantsPath);
      observer.found({ ...title, ...inputOf(kind, input), changes });
    };
    for (const at of steps.keys()) withIndexScope(SCOPE, take, at);
    if (observer.handedOut === undefined) return;
    const serve = () => applyChanges(this.#contents, set, entry, () => undefined);
    const [, reply] = withIndexScope(SCOPE, serve, undefined);
    if (set.outbox?.request.type !== 'exchange') return;
    for (const [number] of (reply as ExchangeReply).handed) observer.handedOut(number, index);
  }

  purge(): void {
    this.#contents.patches.blank();
    this.#contents.records.blank();
  }

  patch(request: unknown, entry: ApplyContext, observer: StepObserver): void {
    const contents = this.#contents;
    if (contents.position !== undefined) contents.position.head = entry.index;
    if (!isPatchRequest(request)) return;
    try {
      const { id, state } = withIndexScope(SCOPE, () => applyPatch(contents, request, entry), 0);
      this.#contents = { ...contents, state };
      describePatch(contents.patches.get(id) as PatchRecord, observer);
    } catch (error) {
      // Every member has refused this patch.
      if (!(error instanceof CoxswainError)) throw error;
    }
  }
}

/** The steps of a change set with their inputs, as far as they are known without the state. */
export function describeChanges(logged: LoggedChanges): {
  readonly by: string;
  readonly steps: readonly object[];
} {
  const set = unpackChanges(logged);
  const { by, isShared, reply, steps } = set;
  const described = steps.map(({ input, kind, name, rows }, at) => {
    const own = isShared ? replyOfStep(set, at) : undefined;
    const step = { kind, name, ...inputOf(kind, input), changedBytes: rows?.length ?? 0 };
    return isFailure(own) ? { ...step, failed: own } : step;
  });
  return { by, steps: described, ...(isFailure(reply) && { failed: reply }) };
}

function isFailure(reply: MachineReply | undefined): boolean {
  const kind = reply && kindOfReply(reply);
  return kind === THREW || kind === REFUSED;
}

function describePatch(patch: PatchRecord, observer: StepObserver): void {
  const { atMs, by, index, old, path, reason, value } = patch;
  const title = { index, atMs, by, kind: 'patch', name: 'patch' } as const;
  if (!observer.wantsStep(title)) return;
  const change = {
    path,
    ...(old !== undefined && { old: readTypedJson(old, path) }),
    ...(value !== undefined && { value: readTypedJson(value, path) }),
  };
  observer.found({
    ...title,
    input: { reason },
    changes: observer.wantsPath(path) ? [change] : [],
  });
}

function inputOf(
  kind: HistoryRecord['kind'],
  logged: RecordedStep['input'],
): Pick<HistoryRecord, 'input' | 'inputBytes'> {
  if (typeof logged === 'number') return { inputBytes: logged };
  if (kind === 'command' || kind === 'timer') return { input: unwrap(logged[0]) };
  const [id, key, input, value] = logged[0] as readonly unknown[];
  const outcome = { [kind === 'done' ? 'result' : 'error']: unwrap(value) };
  return { input: { id, key, input: unwrap(input), ...outcome } };
}

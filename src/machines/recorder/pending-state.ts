// Runs the user's functions on drafts of a state: a transaction, whose changes are recorded, or a
// query, which cannot make any.
//
// A function gets a deep copy of each row that it reads, and each copy that differs afterwards is
// logged whole. Only `applyRows` changes the state for good, on the leader as on a follower. So a
// write that the recorder missed would be lost on all members alike, and none would diverge.

import { inEmptyContext, PromiseWatch } from '../../host/index.ts';
import { isObject } from '../../lib/check-arguments.ts';
import { type IndexScope, indexScope, withIndexScope } from '../values/large-map/index-scope.ts';
import { LargeMap } from '../values/large-map/large-map.ts';
import { emptyTable } from './apply-rows.ts';
import { ChangeCollector } from './change-collector.ts';
import type { RowChange } from './change-format.ts';
import { LostWrites } from './lost-writes.ts';
import { OldEntries } from './old-entries.ts';
import { type Keyed, KeyedFields, KeyedOverlay, ListOverlay } from './overlays.ts';
import type { ReadWatch } from './read-watch.ts';
import { StateDamaged } from './refusals.ts';
import { explained, isCloneError, RunAgain, type RunMode } from './reruns.ts';
import type { ShapeGuard } from './shape-guard.ts';
import { shapeOf } from './shapes.ts';
import { ShownTables } from './shown-table.ts';
import { StateAccess, USUAL } from './state-access.ts';
import { draftOf, type Overlays } from './state-draft.ts';
import { StoreJournal } from './store-journal.ts';
import { mayHoldNaN, refuseNaN } from './stored-nan.ts';
import { WrittenRows } from './written-rows.ts';

/** The changes of one transaction. */
export interface Recording {
  /** What goes into the log. */
  readonly bytes: Uint8Array;
  /** The same changes for `redo`, which so decodes nothing. */
  readonly changes: readonly RowChange[];
  readonly addsIndex: boolean;
}

/** The constraints and invariants for one transaction. */
export interface ChangeCheck {
  /** Throws to refuse the changes. `state` has those changes, and is read-only. */
  run(written: WrittenRows, state: unknown): void;
  /** Gets each row that `run` reads from the state. */
  readonly watch: (row: unknown) => void;
}

const NO_OVERLAYS: Overlays = /* @__PURE__ */ new Map();
/** A query writes nothing, so this stays empty. */
const NO_WRITES = /* @__PURE__ */ new StoreJournal();

/** The first run has admitted the index, and logged its warnings. A redo builds it at once. */
const REDO_SCOPE: IndexScope = {
  supports: () => true,
  accepts: () => true,
  warn: () => undefined,
  admit: () => undefined,
  defer(build) {
    while (!build());
  },
};

/**
 * The state as the steps of one turn on the leader see it. Nothing else may read or change the
 * state until `drop`. Each method throws `StateDamaged` once a write was interrupted.
 */
export class PendingState {
  readonly #state: unknown;
  readonly #overlays = new Map<object, KeyedOverlay | ListOverlay>();
  readonly #journal = new StoreJournal();
  readonly #tables = new ShownTables();
  readonly #promises = new PromiseWatch();
  readonly #shape: ShapeGuard | undefined;

  constructor(state: unknown, shape?: ShapeGuard) {
    this.#shape = shape;
    this.#state = state;
  }

  /**
   * Runs a transaction, whose changes later ones see. Returns undefined if it has changed nothing.
   * If this method throws, nothing has changed. `room` returns how many bytes the changes may take.
   * After `RunAgain`, call it again with that error's mode.
   */
  record(
    run: (state: unknown) => void,
    room: () => number,
    check?: ChangeCheck,
    mode: RunMode = USUAL,
  ): Recording | undefined {
    return inEmptyContext(() => this.#record(run, room, check, mode));
  }

  #record(
    run: (state: unknown) => void,
    room: () => number,
    check: ChangeCheck | undefined,
    mode: RunMode,
  ): Recording | undefined {
    const journal = this.#journal;
    journal.checkIntact();
    const { length } = journal;
    const access = new StateAccess(journal, room, this.#tables);
    const changes = new ChangeCollector(access);
    access.mode = mode;
    access.hasObjectTables = indexScope()?.supports('objectTables') !== false;
    access.shape = this.#shape;
    access.oldEntries = check && new OldEntries(journal);
    access.lostWrites = new LostWrites(this.#promises);
    access.lostWrites.trackIn(mode);
    let bytes: Uint8Array | undefined;
    try {
      const state = this.#state;
      const draft = isObject(state) ? draftOf(access, this.#overlays, state) : undefined;
      access.lostWrites.run(run, draft?.shown ?? state);
      journal.checkIntact();
      access.checkComplete();
      if (access.exceeded !== undefined) throw access.exceeded;
      if (access.missing !== undefined) throw access.missing;
      draft?.finish(changes);
      const encoded = changes.finish();
      if (encoded === undefined) return undefined;
      if (this.#shape) for (const each of changes.all) this.#shape.checkKept(each, draft?.shown);
      if (check !== undefined) this.#check(check, access, changes.all, draft?.shown);
      if (!mode.keepsNaN && mayHoldNaN(encoded)) refuseNaN(draft?.shown, changes.all);
      bytes = encoded;
    } catch (error) {
      this.#tables.clear();
      throw error instanceof StateDamaged ? error : failureOf(access, error);
    } finally {
      access.isOpen = false;
      if (bytes === undefined) journal.undoTo(length);
    }
    this.#apply(changes.unseen);
    const addsIndex = changes.all.some(({ kind }) => kind === 'addIndex');
    return { bytes, changes: changes.all, addsIndex };
  }

  /** Applies a recording of an earlier turn, which is logged and not yet committed. */
  redo(recording: Recording): void {
    this.#journal.checkIntact();
    this.#apply(recording.changes);
  }

  /** Ends the turn. The state is then as it was before. */
  drop(): void {
    this.#promises.stop();
    this.#overlays.clear();
    this.#journal.undoTo(0);
  }

  #check(
    check: ChangeCheck,
    access: StateAccess,
    changes: readonly RowChange[],
    shown: unknown,
  ): void {
    access.onRuleRead = check.watch;
    check.run(new WrittenRows(this.#state as object, this.#overlays, access, changes), shown);
    this.#journal.checkIntact();
    if (access.missing !== undefined) throw access.missing;
  }

  #apply(changes: readonly RowChange[]): void {
    try {
      withIndexScope(REDO_SCOPE, this.#applyAll, changes);
    } catch (error) {
      this.#journal.damage(error);
    }
  }

  readonly #applyAll = (changes: readonly RowChange[]): void => {
    for (const change of changes) this.#applyOne(change);
  };

  #applyOne(change: RowChange): void {
    const table = change.field === null ? (this.#state as object) : this.#tableIn(change.field);
    const store = table instanceof LargeMap ? LargeMap.storeOf(table) : undefined;
    if (store !== undefined) return this.#journal.write(store, change);
    const overlay = this.#overlayOf(table);
    if (overlay instanceof ListOverlay) {
      if (change.kind === 'put') overlay.set(change.key as number, change.row);
      else if (change.kind === 'splice')
        overlay.reshape(change.at, change.removed, change.inserted);
    } else if (change.kind === 'put') overlay.set(change.key, change.row);
    else if (change.kind === 'create') overlay.set(change.key, emptyTable(change.shape));
    else if (change.kind === 'delete') overlay.delete(change.key);
    else overlay.clear();
  }

  #tableIn(field: string): object {
    return (this.#overlayOf(this.#state as object) as KeyedOverlay).get(field) as object;
  }

  #overlayOf(table: object): KeyedOverlay | ListOverlay {
    let overlay = this.#overlays.get(table);
    if (overlay !== undefined) return overlay;
    if (Array.isArray(table)) overlay = new ListOverlay(table);
    else if (shapeOf(table) === 'record') overlay = new KeyedOverlay(new KeyedFields(table));
    else overlay = new KeyedOverlay(table as Keyed);
    this.#overlays.set(table, overlay);
    return overlay;
  }
}

/**
 * Runs a query, perhaps twice. A write to the state or a table throws `RowError`, and a row is only
 * a copy.
 */
export function readOnly<R>(
  state: unknown,
  run: (state: unknown) => R,
  shape?: ShapeGuard,
  watch?: ReadWatch,
  mode: RunMode = USUAL,
): R {
  if (!isObject(state)) return run(state);
  const access = new StateAccess(NO_WRITES, undefined);
  access.mode = mode;
  access.shape = shape;
  access.watch = watch;
  try {
    const answer = run(draftOf(access, NO_OVERLAYS, state).shown);
    if (access.missing !== undefined) throw access.missing;
    return answer;
  } catch (error) {
    const failure = failureOf(access, error);
    if (failure instanceof RunAgain) return readOnly(state, run, shape, watch, failure.mode);
    throw failure;
  } finally {
    access.isOpen = false;
  }
}

function failureOf({ exceeded, missing, mode, needsCopies }: StateAccess, error: unknown): unknown {
  if (missing !== undefined || exceeded !== undefined) return missing ?? exceeded;
  const helps = !mode.copiesObjects && (needsCopies || isCloneError(error));
  return helps ? new RunAgain({ ...mode, copiesObjects: true }) : explained(error);
}

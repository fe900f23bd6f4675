// Gives one version of a machine the fields, indexes and defaults that it declares.
//
// The problem: builds with different `state` functions take turns as the leader, during a rollout
// and after a rollback. No member may change its state by its own code, or the members diverge.
//
// The rules:
// - The leader logs an ordinary step for each gap, and never drops any data. The gaps follow from
//   its code and the committed state alone, so any leader can go on from any other.
// - No function runs while a field is due. Indexes are built ahead, and only the steps that need
//   an unfinished index wait.
// - No field is created while an undeclared field has data, because that may be a rename.
// - A field that a command of 0.8.0 or an earlier release has deleted is not created again.
//
// `index-additions.ts` and `table-rewrite.ts` have the rules for indexes and for defaults.
import { invalidArgument } from '../../../lib/error-helpers.ts';
import type { CheckedDefinition } from '../../definition/check-definition.ts';
import { definitionFor } from '../../definition/definition-chain.ts';
import { decodeChanges, type RowChange } from '../../recorder/change-format.ts';
import { RowError } from '../../recorder/index.ts';
import type { ShapeGuard } from '../../recorder/shape-guard.ts';
import { type Fields, pathOfTable, setField } from '../../recorder/shapes.ts';
import { copyFirstState } from '../../state/first-state.ts';
import type { MachineContents } from '../../state/machine-snapshot.ts';
import { withIndexScope } from '../../values/large-map/index-scope.ts';
import {
  type Addition,
  AdditionAttempts,
  type AdditionObstacle,
  type AdditionPace,
} from './addition.ts';
import { DefaultCheck } from './default-check.ts';
import { IndexAdditions } from './index-additions.ts';
import { NotCreated } from './not-created.ts';
import { deletedField, shapeConflicts, shapeWarnings } from './shape-warnings.ts';
import {
  DeclaredState,
  isSameField,
  NO_GAPS,
  pathsOf,
  type StateGaps,
  valueIn,
} from './state-gaps.ts';
import { TableRewrite } from './table-rewrite.ts';

const NONE: readonly never[] = [];

export class Additions implements AdditionPace, ShapeGuard {
  buildsAhead = false;
  waitsForPeers = false;
  progress = 0;
  /** The declared fields that stay missing, if they are. */
  deletedFields: ReadonlySet<string> = new Set();
  readonly indexes: IndexAdditions;
  readonly rewrites: readonly TableRewrite[];
  readonly #definition: CheckedDefinition;
  readonly #declared: DeclaredState;
  readonly #attempts = new AdditionAttempts(this);
  /** The fields whose first values come neither from the time nor from chance. */
  #constant: readonly string[] | undefined;
  #gaps: StateGaps = NO_GAPS;
  #state: unknown;
  #compared: readonly [position?: unknown, head?: unknown, lastStep?: unknown, deleted?: number] =
    [];
  #haveTimersFired = false;

  constructor(definition: CheckedDefinition) {
    const original = withIndexScope(undefined, definition.state, undefined);
    this.#definition = definition;
    this.#declared = new DeclaredState(firstStateOf({ state: () => original }), original);
    this.indexes = new IndexAdditions(this.#declared, this);
    this.rewrites = Array.from(
      definition.defaults ?? [],
      ([field, filler]) => new TableRewrite(field, filler, this),
    );
  }

  /** Compares once for each entry. A turn calls it first, so it never sees uncommitted changes. */
  at({ position, state }: MachineContents): this {
    const [seen, head, step, deleted] = this.#compared;
    const isSame = seen === position && head === position?.head && step === position?.lastStep;
    if (isSame && deleted === this.deletedFields.size) return this;
    this.#compared = [position, position?.head, position?.lastStep, this.deletedFields.size];
    const gaps = this.#declared.gapsOf(state, this.deletedFields);
    if (gaps !== this.#gaps && summaryOf(gaps) !== summaryOf(this.#gaps)) this.progress++;
    this.#gaps = gaps;
    this.#state = state;
    this.indexes.compare(state, position?.declarations);
    if (seen !== position) this.forget();
    for (const rewrite of this.rewrites) rewrite.compare(state);
    return this;
  }

  /** Gets the rows of each committed step. */
  changed(rows: Uint8Array): void {
    if (this.rewrites.length === 0) return;
    for (const change of decodeChanges(rows)) {
      for (const rewrite of this.rewrites) rewrite.note(change);
    }
  }

  /** Any row may have changed. */
  forget(): void {
    for (const rewrite of this.rewrites) rewrite.forget();
  }

  /** The declared fields that the state lacks, including the deleted ones. */
  get missingFields(): readonly string[] {
    return this.#declared.gapsOf(this.#state).fields;
  }

  get isComplete(): boolean {
    return this.#gaps === NO_GAPS && this.indexes.isComplete && this.rewrites.every(isStored);
  }

  /** True if the leader has something to log. */
  get isDue(): boolean {
    return !this.isComplete && (this.#isUrgent || this.#dueRewrite !== undefined);
  }

  /** True while an index or a default is going to be stored without anybody's help. */
  get expectsIndex(): boolean {
    return (
      this.indexes.expectsChange ||
      this.rewrites.some((each) => !each.isStored && each.obstacle === undefined)
    );
  }

  /** True while `build` has work to do. */
  get isBuilding(): boolean {
    return this.indexes.isBuilding;
  }

  /** Why no function may run now. */
  get dueField(): NotCreated | undefined {
    const [field] = this.#dueFields;
    return field === undefined ? undefined : new NotCreated(pathOfTable(field), false);
  }

  /** Builds for a few ms, outside of a turn. Returns true once all missing indexes are built. */
  build(): boolean {
    return this.indexes.build();
  }

  /** A rewrite takes many entries, so it takes turns with the timers that are due. */
  yieldsToTimers(): boolean {
    if (!this.buildsAhead || this.#isUrgent || this.#haveTimersFired) return false;
    this.#haveTimersFired = true;
    return true;
  }

  /** The steps for the next entry. */
  due(): readonly Addition[] {
    this.#haveTimersFired = false;
    const rewrite = this.#isUrgent ? undefined : this.#dueRewrite;
    if (rewrite !== undefined) return [rewrite.next(this.#checkOfRows(rewrite))];
    let first: unknown;
    const fields = this.#dueFields.map((field) =>
      this.#attempts.of(pathOfTable(field), (draft) => {
        first ??= firstStateOf(this.#definition);
        (draft as Fields)[field] = valueIn(first, field);
      }),
    );
    return [...fields, ...this.indexes.due()];
  }

  /** The gaps that stay until somebody acts. Call it outside of a turn. */
  obstacles(): readonly AdditionObstacle[] {
    return [
      ...this.#gaps.fields.flatMap((field) => this.#obstacleOfField(field) ?? NONE),
      ...this.indexes.obstacles(),
      ...this.rewrites.flatMap(({ obstacle }) => obstacle ?? NONE),
    ];
  }

  /** What is stored in another form than declared. That refuses no call. */
  conflicts(): readonly AdditionObstacle[] {
    return [
      ...this.missingFields.filter((field) => this.deletedFields.has(field)).map(deletedField),
      ...shapeConflicts(this.#declared, this.#state),
      ...this.indexes.doubts(),
    ];
  }

  warnings(): readonly string[] {
    return shapeWarnings(this.#declared, this.#state);
  }

  defaultsOf(field: string | null): TableRewrite | undefined {
    for (const rewrite of this.rewrites) if (rewrite.field === field) return rewrite;
    return undefined;
  }

  /** A query sees a missing field with the value that a leader is going to give it. */
  forQuery(stored: unknown): unknown {
    const fields = this.#dueFields;
    if (fields.length === 0) return stored;
    this.#constant ??= constantFields(this.#declared, firstStateOf(this.#definition));
    const shown = { ...(stored as object) };
    for (const field of this.#constant) {
      if (fields.includes(field)) setField(shown, field, valueIn(this.#declared.state, field));
    }
    return shown;
  }

  /**
   * `migrate` gets the fields that its `previous` declares, even if that build has never led.
   * `whole` also has the rows that the copy omits, which may reveal a rename. Then it throws,
   * because `migrate` would read the new field, and drop the real data.
   */
  fillForMigration(copy: unknown, whole: unknown = copy): void {
    const { fields, suspects } = this.#declared.gapsOf(whole, this.deletedFields);
    if (fields.length === 0) return;
    if (suspects.length > 0) {
      throw invalidArgument(
        `previous declares ${pathsOf(fields)}, but the stored state has ${pathsOf(suspects)} ` +
          'instead. To rename a field, give it its stored name in previous. To abandon a field, ' +
          'declare it as undefined there',
      );
    }
    const first = firstStateOf(this.#definition);
    for (const field of fields) setField(copy as object, field, valueIn(first, field));
  }

  declaredValueOf(field: string): unknown {
    const { fields, state } = this.#declared;
    return fields.includes(field) ? valueIn(state, field) : undefined;
  }

  missingField(field: string): Error | undefined {
    if (!this.#gaps.fields.includes(field)) return undefined;
    const obstacle = this.#obstacleOfField(field);
    return obstacle ? invalidArgument(obstacle.message) : new NotCreated(pathOfTable(field), false);
  }

  /** The leader would bring back at once what this change removes. */
  checkKept(change: RowChange, draft: unknown): void {
    if (change.field === null && 'key' in change) this.#checkField(change.key as string, draft);
    this.indexes.checkKept(change, draft);
  }

  /** The constraints check each row as a stored one. */
  #checkOfRows(rewrite: TableRewrite): (key: unknown) => void {
    const { rules } = this.#definition;
    if (!rules?.constraints.has(rewrite.field)) return () => undefined;
    const check = new DefaultCheck(rules, rewrite, this.#state, this);
    return (key) => check.require(key);
  }

  #checkField(field: string, draft: unknown): void {
    if (!this.#declared.fields.includes(field)) return;
    // A write would create the field, and so hide the rename.
    const error = this.#gaps.suspects.length > 0 ? this.missingField(field) : undefined;
    if (error !== undefined) throw error;
    if (!this.#declared.isMissing(draft, field)) return;
    const advice = 'Set it to null, or declare it as undefined';
    throw new RowError(`${pathOfTable(field)} is declared, so it cannot be deleted. ${advice}`);
  }

  get #dueFields(): readonly string[] {
    const { fields, suspects } = this.#gaps;
    if (fields.length === 0 || suspects.length > 0) return NONE;
    return fields.filter((field) => !this.#attempts.failureOf(pathOfTable(field)));
  }

  get #isUrgent(): boolean {
    return this.#dueFields.length > 0 || this.indexes.isDue;
  }

  /** Writes may have to wait for a unique index, so the indexes come first. */
  get #dueRewrite(): TableRewrite | undefined {
    const rewrite = this.rewrites.find(({ isDue }) => isDue);
    return rewrite && !this.indexes.expectsChange && !this.isBuilding ? rewrite : undefined;
  }

  #obstacleOfField(field: string): AdditionObstacle | undefined {
    const { suspects } = this.#gaps;
    const subject = pathOfTable(field);
    if (suspects.length === 0) return this.#attempts.failureOf(subject);
    const named = pathsOf(suspects);
    const message =
      `${subject} is not created, because it may be a new name for data that is stored but no ` +
      `longer declared: ${named}. To rename a field, write a new version with previous and ` +
      'migrate. Otherwise declare each former field as undefined in state';
    return { reason: 'rename', subject, message };
  }
}

/** By version. One that shares its `state` with the next version leaves that to `migrate`. */
export function additionsOf(newest: CheckedDefinition): ReadonlyMap<number, Additions> {
  const all = new Map<number, Additions>();
  for (
    let own: CheckedDefinition['previous'] = newest;
    typeof own === 'object';
    own = own.previous
  ) {
    const next = definitionFor(newest, own.version + 1);
    const isShared = next !== own && next.state === own.state && next.migrate !== undefined;
    if (!isShared) all.set(own.version, new Additions(own));
    else if (own.defaults) all.set(own.version, new Additions({ ...own, state: () => ({}) }));
  }
  return all;
}

function isStored(rewrite: TableRewrite): boolean {
  return rewrite.isStored;
}

function firstStateOf({ state }: Pick<CheckedDefinition, 'state'>): unknown {
  return withIndexScope(undefined, copyFirstState, state).state;
}

function constantFields({ fields, state }: DeclaredState, again: unknown): readonly string[] {
  return fields.filter((field) => isSameField(state, again, field));
}

function summaryOf({ fields, suspects }: StateGaps): string {
  return JSON.stringify([fields, suspects.length > 0]);
}

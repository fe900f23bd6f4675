// Makes the stored indexes of a machine equal to those that its `state` declares.
//
// The rules:
// - A function reads the index that its own build declares: the stored one if that is equal, and
//   otherwise one that this member has built ahead. `index-declarations.ts` has the exception.
// - The leader adds or replaces an index when the members have built it. Only an index that is
//   declared as null is dropped.
// - Over duplicates, a unique index is stored as an ordinary one, and the leader refuses only new
//   duplicates. The index becomes unique when the last duplicate is gone.

import { isDeepStrictEqual } from 'node:util';
import { invalidArgument } from '../../../lib/error-helpers.ts';
import type { RowChange } from '../../recorder/change-format.ts';
import { RowError } from '../../recorder/index.ts';
import type { IndexGuard } from '../../recorder/shape-guard.ts';
import type { EntryStore } from '../../values/large-map/entry-store.ts';
import {
  type IndexDefinition,
  keepsNulls,
  withUnique,
} from '../../values/large-map/index-options.ts';
import type { MapIndex } from '../../values/large-map/map-index.ts';
import type { PreparedIndex } from '../../values/large-map/prepared-index.ts';
import {
  type Addition,
  AdditionAttempts,
  type AdditionObstacle,
  type AdditionPace,
} from './addition.ts';
import { hasSameOrder, IndexDeclarations, type IndexVerdict } from './index-declarations.ts';
import { NotCreated } from './not-created.ts';
import { type DeclaredIndex, type DeclaredState, indexIn, storeIn } from './state-gaps.ts';

interface ComparedIndex extends DeclaredIndex {
  readonly store: EntryStore | undefined;
  /** What the committed map has under this name. */
  readonly found: IndexDefinition | undefined;
  readonly verdict: IndexVerdict;
}

interface IndexGap extends ComparedIndex {
  readonly store: EntryStore;
  readonly wanted: IndexDefinition;
  /** The title of the step that closes the gap. */
  readonly subject: string;
  /** True if the stored index has the right records, and only `unique` differs. */
  readonly isReadable: boolean;
  /** What this member builds for the committed map. */
  readonly ahead: PreparedIndex | undefined;
}

const NONE: readonly never[] = [];
const GAPS: readonly IndexVerdict[] = ['missing', 'lacks-unique', 'edited'];

export class IndexAdditions implements IndexGuard {
  /** True while the leader runs the additions themselves. */
  isAdding = false;
  readonly #declared: DeclaredState;
  readonly #pace: AdditionPace;
  readonly #attempts: AdditionAttempts;
  #declarations = new IndexDeclarations();
  #compared: readonly ComparedIndex[] | undefined;
  #gaps: readonly IndexGap[] = NONE;
  /** The stored indexes that are declared as null. */
  #surplus: readonly DeclaredIndex[] = NONE;
  /** The stored indexes that stay, and whose declarations are not recorded. */
  #unrecorded: readonly ComparedIndex[] = NONE;

  constructor(declared: DeclaredState, pace: AdditionPace) {
    this.#declared = declared;
    this.#pace = pace;
    this.#attempts = new AdditionAttempts(pace);
  }

  /** Call it with each committed state. */
  compare(state: unknown, declarations: string | undefined): void {
    const { dropped, indexes } = this.#declared;
    if (indexes.length + dropped.length === 0) return;
    const surplus = dropped.filter((each) => indexIn(state, each) !== undefined);
    const isSame = (each: ComparedIndex) =>
      storeIn(state, each.field) === each.store && indexIn(state, each) === each.found;
    const isUnchanged =
      declarations === this.#declarations.text &&
      surplus.length === this.#surplus.length &&
      this.#compared?.every(isSame) &&
      this.#gaps.every(({ ahead, store, wanted }) => store.prepare(wanted) === ahead);
    this.#surplus = surplus;
    if (isUnchanged) return;
    this.#declarations = new IndexDeclarations(declarations);
    this.#compared = indexes.map((declared) => {
      const [store, found] = [storeIn(state, declared.field), indexIn(state, declared)];
      return { ...declared, store, found, verdict: this.#declarations.verdictOn(declared, found) };
    });
    this.#gaps = this.#compared.flatMap((each) => gapOf(each) ?? NONE);
    this.#unrecorded = this.#compared.filter(
      (each) =>
        each.found && each.verdict !== 'edited' && !this.#declarations.has(each, each.verdict),
    );
    this.#pace.progress++;
  }

  get isComplete(): boolean {
    return this.#gaps.length + this.#surplus.length + this.#unrecorded.length === 0;
  }

  get isDue(): boolean {
    return this.#unrecorded.length > 0 || this.due().length > 0;
  }

  /** True while an index is going to change without anybody's help. */
  get expectsChange(): boolean {
    const isStuck = (gap: IndexGap) => gap.verdict === 'lacks-unique' && this.#duplicatesOf(gap);
    return this.#drops.length > 0 || this.#open.some((gap) => !isStuck(gap));
  }

  get isBuilding(): boolean {
    return this.#open.some((gap) => this.#duplicatesOf(gap) === undefined);
  }

  build(): boolean {
    return this.#open.every(({ ahead }) => {
      if (ahead?.isBuilt === false && ahead.build()) this.#pace.progress++;
      return ahead?.isBuilt !== false;
    });
  }

  due(): readonly Addition[] {
    const gaps = this.#pace.waitsForPeers ? NONE : this.#open;
    const drops = this.#drops.map(({ field, index: [name], title }) =>
      this.#attempts.of(removalOf(title), (draft) => storeIn(draft, field)?.dropIndex(name)),
    );
    return [...drops, ...gaps.flatMap((gap) => this.#additionOf(gap) ?? NONE)];
  }

  /** The declarations to log with the additions that have these titles. */
  declarationsAfter(added: readonly string[]): string | undefined {
    const isSettled = ({ title, verdict }: ComparedIndex) =>
      verdict !== 'edited' || added.includes(title);
    return this.#declarations.with(this.#compared?.filter(isSettled) ?? NONE);
  }

  /** A version begins with all the indexes that it declares. */
  get firstDeclarations(): string | undefined {
    const all = this.#declared.indexes.map((each) => ({ ...each, verdict: 'equal' as const }));
    return new IndexDeclarations().with(all);
  }

  obstacles(): readonly AdditionObstacle[] {
    return this.#gaps.flatMap(
      (gap) => this.#attempts.failureOf(gap.subject) ?? this.#duplicatesIn(gap) ?? NONE,
    );
  }

  doubts(): readonly AdditionObstacle[] {
    return (this.#compared ?? NONE).flatMap(({ found, title: subject, verdict }) => {
      if (verdict !== 'doubtful' || found === undefined) return NONE;
      const [, fields, unique, nulls] = found;
      const message =
        `${subject} is stored with other options, which still apply: ` +
        `${JSON.stringify({ fields, unique, nulls })}. The data does not say whether a command ` +
        'has chosen them. To keep them, declare them. Otherwise give the index a new name, and ' +
        'declare this name as null';
      return { reason: 'failed', subject, message } as const;
    });
  }

  own(field: string | null, name: string | null, store: EntryStore): MapIndex | Error | undefined {
    const gap = find(this.#gaps, field, name);
    if (gap === undefined || gap.isReadable) return undefined;
    const failure = this.#attempts.failureOf(gap.subject);
    if (failure !== undefined) return invalidArgument(failure.message);
    const prepared = store.prepare(gap.wanted);
    // A map that this turn has cleared or replaced is small, and nobody else would index it.
    if (prepared !== gap.ahead || !this.#pace.buildsAhead) while (prepared?.build() === false);
    return prepared?.isBuilt === false ? new NotCreated(gap.title, true) : prepared?.index;
  }

  adviceOn(field: string | null, name: string | null): string {
    return find(this.#declared.dropped, field, name)
      ? 'It is declared as null, which drops it. Read another index, or declare its fields again'
      : 'Declare it in state';
  }

  adviceOnUnique(field: string | null, name: string): string | undefined {
    const declared = find(this.#declared.indexes, field, name);
    if (declared?.index[2]) return undefined;
    return (
      'This build does not declare that rule, but a rollback keeps it. To allow duplicates, ' +
      `declare the index ${declared ? 'with unique: false' : 'as null'} in state`
    );
  }

  pendingUnique(field: string | null): readonly (string | null)[] {
    if (this.#gaps.length === 0) return NONE;
    const gaps = this.#gaps.filter((gap) => gap.field === field && gap.index[2]);
    return gaps.map(({ index: [name] }) => name);
  }

  outgoing(field: string | null, name: string | null): Error | undefined {
    const edited = this.#open.filter(({ verdict }) => verdict === 'edited');
    const found = find([...edited, ...this.#drops], field, name);
    return found && new NotCreated(found.title, true);
  }

  /** Throws for a change that the leader would undo at once. `draft` has all changes. */
  checkKept(change: RowChange, draft: unknown): void {
    if (this.isAdding) return;
    if (change.kind === 'addIndex') return this.#checkAdded(change.field, change.definition[0]);
    if (change.kind !== 'create' && change.kind !== 'dropIndex') return;
    for (const declared of this.#declared.indexes) {
      const { field, index, title } = declared;
      const isChanged =
        change.kind === 'create'
          ? change.key === field
          : change.field === field && change.name === index[0];
      if (!isChanged || storeIn(draft, field) === undefined) continue;
      if (indexIn(draft, declared) !== undefined) continue;
      throw new RowError(
        `${title} is declared, so the map must keep it. Remove it from state first`,
      );
    }
  }

  /** A redefinition waits for this build's record, or it would count as one by another build. */
  #checkAdded(field: string | null, name: string | null): void {
    const dropped = find(this.#declared.dropped, field, name);
    if (dropped) throw new RowError(`${dropped.title} is declared as null, so no step can add it`);
    const unrecorded = find(this.#unrecorded, field, name);
    const wait = unrecorded ? new NotCreated(unrecorded.title, true) : this.outgoing(field, name);
    if (wait !== undefined) throw wait;
  }

  get #open(): readonly IndexGap[] {
    return this.#gaps.filter(({ subject }) => !this.#attempts.failureOf(subject));
  }

  get #drops(): readonly DeclaredIndex[] {
    return this.#surplus.filter(({ title }) => !this.#attempts.failureOf(removalOf(title)));
  }

  /** Undefined while the index is being built. */
  #duplicatesOf({ ahead, wanted: [, , isUnique] }: IndexGap): number | undefined {
    if (!this.#pace.buildsAhead) while (ahead?.build() === false);
    if (!ahead?.isBuilt) return undefined;
    return isUnique ? ahead.duplicates : 0;
  }

  #additionOf(gap: IndexGap): Addition | undefined {
    const duplicates = this.#duplicatesOf(gap);
    if (duplicates === undefined) return undefined;
    if (gap.verdict === 'lacks-unique' && duplicates > 0) return undefined;
    const [name, , isUnique] = gap.wanted;
    return this.#attempts.of(gap.subject, (draft) => {
      const store = storeIn(draft, gap.field);
      store?.dropIndex(name);
      store?.addIndex(withUnique(gap.wanted, isUnique && duplicates === 0));
    });
  }

  #duplicatesIn(gap: IndexGap): AdditionObstacle | undefined {
    const { ahead, title: subject } = gap;
    const count = this.#duplicatesOf(gap);
    if (!count) return undefined;
    const message =
      `${subject} cannot be unique yet, because the stored rows have duplicates (${count}). ` +
      `${ahead?.duplicateError()?.message}. A leader with this build refuses new ` +
      'duplicates. Change or delete the stored ones, and the index becomes unique';
    return { reason: 'duplicates', subject, message };
  }
}

function gapOf(compared: ComparedIndex): IndexGap | undefined {
  const { found, index, removesUnique, store, title, verdict } = compared;
  if (store === undefined || !GAPS.includes(verdict)) return undefined;
  // The rollback of a release that has added both `nulls` and `unique` keeps the latter.
  const staysUnique =
    found?.[2] && keepsNulls(found) && !removesUnique && isDeepStrictEqual(found[1], index[1]);
  const wanted = staysUnique ? withUnique(index, true) : index;
  const subject = verdict === 'lacks-unique' ? `the uniqueness of ${title}` : title;
  const isReadable = hasSameOrder(found, index);
  return { ...compared, store, wanted, subject, isReadable, ahead: store.prepare(wanted) };
}

function removalOf(title: string): string {
  return `room by dropping ${title}`;
}

function find<T extends DeclaredIndex>(
  all: readonly T[],
  field: string | null,
  name: string | null,
): T | undefined {
  return all.find((each) => each.field === field && each.index[0] === name);
}

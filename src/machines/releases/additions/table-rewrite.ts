// Stores the defaults of one table. Functions see a default at once, and so do the indexes that
// they read, of which this member keeps copies meanwhile. The next version waits for this rewrite.
//
// The leader logs ordinary steps of a few hundred rows. A step that fails is halved until one row
// is left. That row then blocks the rewrite, which is tried again after the machine has changed.
import { invalidArgument, messageOf } from '../../../lib/error-helpers.ts';
import type { RowChange } from '../../recorder/change-format.ts';
import { queryCopy } from '../../recorder/copy.ts';
import type { RowFiller } from '../../recorder/row-filler.ts';
import type { DefaultsGuard } from '../../recorder/shape-guard.ts';
import { pathOfRow, pathOfTable } from '../../recorder/shapes.ts';
import { copyEntry, decodeKey, encodeKey } from '../../values/large-map/entry-codec.ts';
import type { EntryPlace, EntryStore } from '../../values/large-map/entry-store.ts';
import type { IndexDefinition } from '../../values/large-map/index-options.ts';
import type { MapIndex } from '../../values/large-map/map-index.ts';
import type { PreparedIndex } from '../../values/large-map/prepared-index.ts';
import { type Addition, type AdditionObstacle, type AdditionPace, REWRITE } from './addition.ts';
import { LackingRows, ROWS_AHEAD } from './lacking-rows.ts';
import { NotCreated } from './not-created.ts';
import { storeIn, titleOfIndex, valueIn } from './state-gaps.ts';

/** A larger table is indexed in the background, while the calls that need it wait. */
const MAX_BUILT_AT_ONCE = 4096;

interface BlockingRow {
  readonly key: unknown;
  readonly cause: string;
  retry: 'useless' | 'possible' | 'due';
}

export class TableRewrite implements DefaultsGuard {
  readonly field: string | null;
  readonly filler: RowFiller;
  readonly title: string;
  readonly #pace: AdditionPace;
  #rows: LackingRows;
  /** The same rows for each default of a `LargeMap`: an index waits only for its own fields. */
  #byField: readonly LackingRows[] = [];
  /** By name, the indexes that were read before their defaults were stored. */
  readonly #read = new Map<string | null, IndexDefinition>();
  #portion = ROWS_AHEAD;
  #refused: BlockingRow | undefined;
  /** Says which quota is full. */
  #fullQuota: string | undefined;
  /** True if the last news of a lacking row was that it has gained the defaults. */
  #isAdvancing = false;
  #wasStored = true;
  #storedFields = 0;
  #lackingFields = 0;
  #hasLacked = false;

  constructor(field: string | null, filler: RowFiller, pace: AdditionPace) {
    this.field = field;
    this.filler = filler;
    this.title = `the defaults in all rows of ${pathOfTable(field)}`;
    this.#pace = pace;
    this.#rows = new LackingRows(filler, undefined);
  }

  get isStored(): boolean {
    return this.#rows.isEmpty;
  }

  get isWalking(): boolean {
    return (
      this.#rows.isWalking ||
      this.#byField.some(({ isWalking }) => isWalking) ||
      this.#unbuilt !== undefined
    );
  }

  get isDue(): boolean {
    if (this.isStored || this.#rows.isWalking || this.#fullQuota !== undefined) return false;
    return this.#refused === undefined || this.#refused.retry === 'due';
  }

  get obstacle(): AdditionObstacle | undefined {
    const cause = this.#rows.keys.size > 0 && (this.#fullQuota ?? this.#refused?.cause);
    if (!cause) return undefined;
    const message = `${this.title} cannot be stored yet, because ${cause}`;
    return { reason: 'failed', subject: this.title, message };
  }

  /** Call it with each committed state. */
  compare(state: unknown): void {
    const table = valueIn(state, this.field);
    if (table !== this.#rows.table) this.#follow(table);
    if (!this.#rows.keys.has(this.#refused?.key)) this.#refused = undefined;
    do this.walk();
    while (this.isWalking && !this.#pace.buildsAhead);
  }

  walk(): void {
    if (this.#rows.isWalking) this.#rows.walk();
    else this.#byField.find(({ isWalking }) => isWalking)?.walk();
    if (this.isStored) for (const rows of this.#byField) rows.skipWalk();
    if (this.isStored && this.#read.size > 0) {
      this.#read.clear();
      this.#rows.store?.discardFilled();
    }
    if (this.#unbuilt?.build()) this.#pace.progress++;
    const storedFields = this.#byField.filter(({ isEmpty }) => isEmpty).length;
    if (storedFields !== this.#storedFields) this.#pace.progress++;
    this.#storedFields = storedFields;
    const lackingFields = this.#byField.filter(({ keys }) => keys.size > 0).length;
    // A call that has waited for the walk can now begin its index.
    if (lackingFields > this.#lackingFields) this.#pace.progress++;
    this.#lackingFields = lackingFields;
    this.#hasLacked ||= this.#rows.keys.size > 0;
    if (this.isStored && !this.#wasStored) this.#pace.progress++;
    this.#wasStored = this.isStored;
  }

  /** Gets each committed change to the machine. */
  note(change: RowChange): void {
    if (this.#refused?.retry === 'useless') this.#refused.retry = 'possible';
    if (change.field !== this.field) return;
    const { size } = this.#rows.keys;
    const { isStored: wasStored } = this;
    if (this.#rows.note(change)) this.#isAdvancing = false;
    else if (this.#rows.keys.size < size) this.#isAdvancing = true;
    if (!wasStored || !this.isStored) for (const rows of this.#byField) rows.note(change);
  }

  /** Any row may have changed, as by a patch. */
  forget(): void {
    this.#follow(undefined);
  }

  retry(): void {
    if (this.#refused?.retry === 'possible') this.#refused.retry = 'due';
  }

  setFullQuota(cause: string | undefined): void {
    if (cause !== this.#fullQuota) this.#pace.progress++;
    this.#fullQuota = cause;
  }

  /** Returns true once after each rewrite. */
  takeCompletion(): boolean {
    if (!this.isStored || !this.#hasLacked) return false;
    this.#hasLacked = false;
    return true;
  }

  /** The next step. `check` throws for a row that must not be stored with its defaults. */
  next(check: (key: unknown) => void): Addition {
    const keys = [...this.#rows.keys].slice(0, this.#portion);
    const run = (draft: unknown) => {
      for (const key of keys) check(key);
      this.#store(draft, keys);
      this.#portion = Math.min(ROWS_AHEAD, Math.ceil(1.25 * this.#portion));
    };
    const failed = (error: unknown) => {
      this.#portion = Math.ceil(keys.length / 2);
      if (keys.length > 1) return this.next(check);
      const cause =
        `${pathOfRow(this.field, 'map', keys[0])} is refused: ${messageOf(error)}. ` +
        'Change or delete that row, or correct the default';
      this.#refused = { key: keys[0], cause, retry: 'useless' };
      this.#pace.progress++;
      return undefined;
    };
    return { name: REWRITE, title: this.title, run, failed };
  }

  isStoredIn(store: EntryStore): boolean {
    return this.isStored && store === this.#rows.store;
  }

  filled(index: MapIndex, store: EntryStore): MapIndex | Error {
    const { definition, name } = index;
    const awaited = this.isStored ? [] : this.#awaitedBy(definition);
    if (awaited.length === 0) return index;
    // After most starts no row lacks a default, and the walk finds that out sooner than a build.
    const isNeeded = this.#read.has(name) || awaited.some(({ keys }) => keys.size > 0);
    if (!isNeeded || store !== this.#rows.store) return this.unfilled(index) ?? index;
    this.#read.set(name, definition);
    const own = store.prepareFilled(definition, this.filler.bareEntry);
    if (store.size <= MAX_BUILT_AT_ONCE || !this.#pace.buildsAhead) while (!own.build());
    if (!own.isBuilt)
      return new NotCreated(`${titleOfIndex(this.field, definition)} with its defaults`, true);
    // A unique index must not answer with one of several rows.
    return (own.duplicates > 0 && this.unfilled(index)) || own.index;
  }

  /** The error for using a stored index that misses rows, because they lack their defaults. */
  unfilled({ definition }: MapIndex): Error | undefined {
    if (this.isStored) return undefined;
    const awaited = this.#awaitedBy(definition);
    if (awaited.length === 0) return undefined;
    const title = titleOfIndex(this.field, definition);
    const obstacle = awaited.some(({ keys }) => keys.size > 0) && this.obstacle;
    if (obstacle) return invalidArgument(`${title} cannot be read: ${obstacle.message}`);
    return new NotCreated(`${title} with its defaults`, this.isWalking || this.#isAdvancing);
  }

  /** The row that blocks the rewrite passes, so that it can be repaired. */
  unchecked(index: MapIndex, entry: Buffer, old: EntryPlace | undefined): Error | undefined {
    if (!index.sharesField(entry, this.filler.bareEntry)) return undefined;
    if (decodeKey(entry, 0) === this.#refused?.key) return undefined;
    const stored = old && copyEntry(old.page.bytes, old.page.startOf(old.slot));
    const filled = stored && (this.filler.entry(stored, 0) ?? stored);
    return index.hasNewFields(entry, 0, filled) ? this.unfilled(index) : undefined;
  }

  #awaitedBy(definition: IndexDefinition): readonly LackingRows[] {
    return this.#byField.filter((rows) => !rows.isEmpty && rows.filler.feeds(definition));
  }

  /** It asks the store each time, because `clear` retires a prepared index. */
  get #unbuilt(): PreparedIndex | undefined {
    for (const definition of this.#read.values()) {
      const own = this.#rows.store?.prepareFilled(definition, this.filler.bareEntry);
      if (own?.isBuilt === false) return own;
    }
    return undefined;
  }

  #follow(table: unknown): void {
    this.#rows = new LackingRows(this.filler, table);
    const fillers = this.#rows.store ? this.filler.split() : [];
    this.#byField = fillers.map((filler) => new LackingRows(filler, table));
  }

  /** A draft adds the defaults to each row that it is given. */
  #store(draft: unknown, keys: readonly unknown[]): void {
    const store = storeIn(draft, this.field);
    const map = valueIn(draft, this.field) as Map<unknown, unknown>;
    for (const key of keys) {
      if (store === undefined) map.set(key, queryCopy(map.get(key) as object));
      else {
        const { page, slot } = store.find(encodeKey(key as string), 0) as EntryPlace;
        store.set(copyEntry(page.bytes, page.startOf(slot)), 0);
      }
    }
  }
}

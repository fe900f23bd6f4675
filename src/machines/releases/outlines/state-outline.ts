// Lets a version keep the large tables that `migrate` only passes on, renames, counts or indexes.
//
// The outline of a state has an empty table in place of each omitted one. `migrate` runs on a copy
// of the outline, in which those tables are sealed (`table-seals.ts`). If it needs the rows of one,
// the caller tries again with a real copy of that table. Only the migrated outline is logged, and
// each member moves its own tables into it (`kept-tables.ts`).
import { createHash } from 'node:crypto';
import type { CheckedRules } from '../../definition/check-definition.ts';
import type { RowSelection } from '../../inspection/stored-rows.ts';
import { emptyTable } from '../../recorder/apply-rows.ts';
import { type Fields, pathOfTable, setField, tableShapeOf } from '../../recorder/shapes.ts';
import {
  type CaptureSteps,
  type MachineContents,
  MachineSnapshots,
} from '../../state/machine-snapshot.ts';
import type { IndexDefinition } from '../../values/large-map/index-options.ts';
import { fieldsIn, indexesOf, type KeptTables, rowCountOf, storeIn } from './kept-tables.ts';
import { LaterWrites } from './later-writes.ts';
import { placeholderOf } from './table-seals.ts';

/** A `trial` also checks the kept rows by their constraints. A `probe` only looks for reads. */
export type OutlineUse = 'probe' | 'trial' | 'start';

interface RealTable {
  /** It belongs to the running machine, and is only read. */
  readonly table: unknown;
  readonly rows: number;
  /** Each index that the table has had at some point of the migration. */
  readonly indexes: Set<IndexDefinition>;
}

interface CheckedState extends RowSelection {
  readonly rules: CheckedRules | undefined;
  readonly state: unknown;
}

/** One attempt to migrate an outline. */
export class StateOutline {
  /** The omitted fields whose rows the migration needs. */
  readonly needed: Set<string> = new Set();
  readonly laterWrites: LaterWrites;
  /** The writes since the trial began, if all of them are known. */
  readonly #sinceTrial: LaterWrites | undefined;
  readonly #contents: MachineContents;
  readonly #rules: CheckedRules | undefined;
  readonly #use: OutlineUse;
  /** By earlier field. */
  readonly #tables = new Map<string, RealTable>();
  /** For the empty tables in the copy: their earlier fields and their seals. */
  readonly #fields = new Map<unknown, string>();
  readonly #seals = new Map<unknown, unknown>();

  /** Omits those of the fields that have a table. */
  constructor(
    contents: MachineContents,
    rules: CheckedRules | undefined,
    fields: readonly string[],
    use: OutlineUse,
    sinceTrial?: LaterWrites,
  ) {
    const earlier = contents.state as Fields;
    const state: Fields = Object.setPrototypeOf({ ...earlier }, Object.getPrototypeOf(earlier));
    for (const field of fields) {
      const table = earlier[field];
      const shape = tableShapeOf(table);
      if (shape === undefined) continue;
      const empty = emptyTable(shape);
      storeIn(empty)?.restoreIndexes(indexesOf(table));
      setField(state, field, empty);
      this.#tables.set(field, { table, rows: rowCountOf(table), indexes: new Set() });
    }
    this.#contents = { ...contents, state };
    this.#rules = rules;
    this.#use = use;
    const constrained = fields.filter((field) => rules?.constraints.has(field));
    this.laterWrites = new LaterWrites(constrained, contents.position);
    this.#sinceTrial = sinceTrial?.isCompleteAt(contents.position) ? sinceTrial : undefined;
  }

  /**
   * Takes a view in its first step, which must follow the constructor at once. The digest covers
   * all that the migration can learn of the omitted tables.
   */
  *capture(purpose: 'copy' | 'digest'): CaptureSteps {
    const facts = [...this.#tables.values()].map(
      ({ rows, table }) => storeIn(table)?.digest ?? rows,
    );
    const captured = yield* new MachineSnapshots().capture(this.#contents, purpose, true);
    const hash = createHash('sha256').update(JSON.stringify([captured.digest, facts]));
    return { ...captured, digest: hash.digest('hex') };
  }

  /** The copy before its migration, with the real tables, which must only be read. */
  withTables(copy: unknown): unknown {
    const whole = { ...(copy as Fields) };
    for (const [field, { table }] of this.#tables) setField(whole, field, table);
    return whole;
  }

  /** Runs one `migrate` on the copy of the outline. Only the user's code ever meets a seal. */
  sealedDuring(copy: unknown, migrate: () => unknown): unknown {
    if (this.#seals.size === 0) {
      for (const [field, real] of this.#tables)
        this.#seal((copy as Fields)[field] as object, field, real);
    }
    replaceFields(copy, this.#seals);
    const next = migrate();
    replaceFields(next, new Map(Array.from(this.#seals, ([empty, seal]) => [seal, empty])));
    return next;
  }

  /** True for what `migrate` gets in place of an omitted table. */
  isSeal(value: unknown): boolean {
    return [...this.#seals.values()].includes(value);
  }

  keptIn(migrated: unknown): KeptTables {
    return fieldsIn(migrated).flatMap(([field, value]) => {
      const earlierField = this.#fields.get(value);
      return earlierField === undefined ? [] : [[field, earlierField] as const];
    });
  }

  /**
   * Checks the new indexes, and returns what the constraints have to check. The trial checks the
   * kept rows, and the start checks those that were written since. Only tables with earlier rules
   * are watched for such writes, and a table that gets a new rule is needed.
   */
  *check({ rules, state: migrated }: CheckedState): Generator<undefined, CheckedState, undefined> {
    const kept = this.keptIn(migrated);
    const state = kept.length === 0 ? migrated : { ...(migrated as Fields) };
    const onlyKeys = new Map<string | null, Iterable<unknown> | undefined>();
    for (const [field, earlierField] of kept) {
      const before = this.#rules?.constraints.get(earlierField) ?? [];
      const after = rules?.constraints.get(field) ?? [];
      if (after.some((rule) => !before.includes(rule))) this.#need(earlierField);
      if (this.#use !== 'trial') onlyKeys.set(field, this.#sinceTrial?.keysOf(earlierField));
      setField(state as object, field, this.#tables.get(earlierField)?.table);
    }
    for (const { indexes, table } of this.#tables.values()) {
      for (const definition of indexes) {
        const prepared = () => storeIn(table)?.prepare(definition);
        while (prepared()?.build() === false) yield;
        const [, , isUnique] = definition;
        const error = isUnique ? prepared()?.duplicateError() : undefined;
        if (error !== undefined) throw error;
      }
    }
    const isExempt = (field: string | null, key: unknown) =>
      kept.some(([now, earlier]) => now === field && this.laterWrites.has(earlier, key));
    return { rules, state, isExempt, onlyKeys };
  }

  #seal(empty: object, field: string, { indexes, rows }: RealTable): void {
    const indexesChanged = () => {
      for (const definition of indexesOf(empty)) indexes.add(definition);
    };
    const omitted = { empty, rows, indexesChanged, need: () => this.#need(field) };
    this.#fields.set(empty, field);
    this.#seals.set(empty, placeholderOf(omitted, this.#use === 'probe'));
  }

  #need(field: string): never {
    this.needed.add(field);
    throw new Error(`migrate needs the rows of ${pathOfTable(field)}, and runs again with them`);
  }
}

function replaceFields(state: unknown, replacements: ReadonlyMap<unknown, unknown>): void {
  for (const [field, value] of fieldsIn(state)) {
    if (replacements.has(value)) setField(state as object, field, replacements.get(value));
  }
}

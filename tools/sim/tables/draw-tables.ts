// Draws the schema of a run.
import { typeOf, typesOf } from './column-types.ts';
import type { Dice } from './dice.ts';
import {
  type Column,
  columnsOf,
  type Dialect,
  dialectOf,
  type Plan,
  type Reference,
  type Table,
  type Trait,
} from './plan.ts';

type Outline = Pick<Plan, 'from' | 'to' | 'target' | 'settings'>;

const ODD_NAMES = ['order', 'User', 'two words', 'a"b', 'a`b', "it's", '$capture$', 'größe'];
const ODD_TABLES = [...ODD_NAMES, 'a%b', 'a?b', 'a\\b', 'new', '$1', 'x'.repeat(60), 't', 'change'];
const ODD_COLUMNS = [
  ...ODD_NAMES,
  '__proto__',
  'constructor',
  'key',
  'a.b',
  '1',
  'a?b',
  'a\\b',
  'old',
  'value',
  'id',
  't',
  'y'.repeat(63),
];
const ACTIONS = [
  '',
  'on delete cascade',
  'on update cascade',
  'on delete cascade on update cascade',
  'on delete restrict on update cascade',
];

export function drawTables(dice: Dice, outline: Outline): readonly Table[] {
  const drawer = new TableDrawer(dice, outline);
  const count = dice.pick([1, 2, 2, 3, 3, 4]);
  const names = dice
    .sample(ODD_TABLES, count)
    .map((odd, id) => (dice.chance(0.2) ? odd : `t${id}`));
  const tables: Table[] = [];
  for (const name of names) tables.push(drawer.draw(tables.length, name, tables));
  const linked = tables.map((table) => drawer.addBackReference(table, tables));
  const isAudited = linked.some(({ traits }) => traits.includes('audit trigger'));
  return isAudited ? [...linked, drawer.drawAuditTable(count)] : linked;
}

class TableDrawer {
  readonly #dice: Dice;
  readonly #outline: Outline;
  readonly #dialect: Dialect;
  readonly #oddNames: string[];
  #columnCount = 0;

  constructor(dice: Dice, outline: Outline) {
    this.#dice = dice;
    this.#outline = outline;
    this.#dialect = dialectOf(outline.from);
    this.#oddNames = [...dice.sample(ODD_COLUMNS, ODD_COLUMNS.length)];
  }

  #column(type: string, isNullable: boolean, isUnique = false): Column {
    const id = this.#columnCount++;
    const name = (this.#dice.chance(0.12) ? this.#oddNames.pop() : undefined) ?? `c${id}`;
    return { id, name, type, isNullable, isUnique };
  }

  #type(use: 'value' | 'unique' | 'prefix', isPartitioned = false): string {
    const fitting = typesOf(this.#dialect).filter((type) => {
      const { isPrefix, nth } = typeOf({ type });
      if (type === 'point' && isPartitioned) return false;
      return use === 'value' || nth !== undefined || (use === 'prefix' && isPrefix);
    });
    if (use === 'prefix' && fitting.includes('enum') && this.#dice.chance(0.2)) return 'enum';
    return use === 'unique' && this.#dice.chance(0.25) ? 'int' : this.#dice.pick(fitting);
  }

  #refer(parent: Table, isNullable: boolean): readonly [Reference, readonly Column[]] {
    const columns = columnsOf(parent, parent.key).map(({ type }) => this.#column(type, isNullable));
    const nulling = isNullable ? ['on delete set null on update cascade'] : [];
    const action = this.#dice.pick([...ACTIONS, ...nulling]);
    return [{ parent: parent.id, columns: columns.map(({ id }) => id), action }, columns];
  }

  draw(id: number, name: string, earlier: readonly Table[]): Table {
    const dice = this.#dice;
    const traits = this.#traits();
    const isPartitioned = traits.includes('partitions');
    const parents = earlier.filter(
      (table) => this.#mayBeParent(table) && this.#mayLink({ traits }),
    );
    const isInKey = dice.chance(0.3);
    const links = dice
      .sample(parents, dice.pick([0, 1, 1, 2]))
      .map((parent) => this.#refer(parent, !isInKey && dice.chance(0.6)));
    const referring = links.flatMap(([, columns]) => columns);
    const key = isInKey ? [...referring] : [];
    const isJoinTable = isInKey && links.length === 2;
    if (key.length === 0 && dice.chance(0.3)) key.push(this.#column(this.#type('prefix'), false));
    if (!isJoinTable) key.push(this.#column(this.#type('unique'), false));
    const values = Array.from({ length: dice.below(isJoinTable ? 2 : 5) }, () =>
      this.#column(this.#type('value', isPartitioned), dice.chance(0.7)),
    );
    if (!isPartitioned && dice.chance(0.35)) {
      values.push(this.#column(this.#type('unique'), dice.chance(0.5), true));
    }
    const all = [...new Set([...key, ...referring, ...values, ...this.#specialColumns(traits)])];
    return {
      id,
      name,
      columns: dice.chance(0.3) ? dice.sample(all, all.length) : all,
      key: key.map((column) => column.id),
      references: links.map(([reference]) => reference),
      traits,
    };
  }

  /** Adds a foreign key to the table itself or to a later one, which may close a cycle. */
  addBackReference(table: Table, tables: readonly Table[]): Table {
    const parent = this.#dice.pick(tables.slice(table.id));
    if (!this.#dice.chance(0.25) || !this.#mayLink(table) || !this.#mayBeParent(parent))
      return table;
    const [reference, columns] = this.#refer(parent, true);
    const references = [...table.references, reference];
    return { ...table, columns: [...table.columns, ...columns], references };
  }

  drawAuditTable(id: number): Table {
    const key = this.#column('serial', false);
    const entry = { ...this.#column('int', true), name: 'entry' };
    const columns = [key, entry, ...this.#timeColumn()];
    return { id, name: 'audit', columns, key: [key.id], references: [], traits: ['audit table'] };
  }

  #mayBeParent(table: Table): boolean {
    return this.#mayLink(table) && !table.traits.includes('where');
  }

  #mayLink({ traits }: Pick<Table, 'traits'>): boolean {
    if (traits.includes('unlogged') || traits.includes('loose key')) return false;
    return this.#dialect === 'postgres' || !traits.includes('partitions');
  }

  #traits(): readonly Trait[] {
    const { target, to } = this.#outline;
    const isSame = target === 'same schema';
    const dialect = this.#dialect;
    const chances: readonly (readonly [Trait, number])[] = [
      ['partitions', { postgres: 0.15, mysql: 0.05, sqlite: 0 }[dialect]],
      ['unique key', 0.1],
      ['where', 0.1],
      ['deferred foreign keys', dialect === 'mysql' ? 0 : 0.15],
      ['stamp trigger', 0.08],
      ['audit trigger', 0.04],
      ['target trigger', isSame ? 0.06 : 0],
      ['without rowid', dialect === 'sqlite' ? 0.15 : 0],
      ['unlogged', dialect === 'postgres' ? 0.02 : 0],
      ['loose key', isSame && dialectOf(to) === 'mysql' && dialect !== 'mysql' ? 0.1 : 0],
    ];
    const drawn = chances.filter(([, chance]) => this.#dice.chance(chance)).map(([name]) => name);
    const excluded: readonly Trait[] = [
      ...(drawn.includes('partitions') ? (['unlogged', 'unique key'] as const) : []),
      ...(drawn.includes('unique key') ? (['without rowid'] as const) : []),
    ];
    return drawn.filter((trait) => !excluded.includes(trait));
  }

  #specialColumns(traits: readonly Trait[]): readonly Column[] {
    const dice = this.#dice;
    const { from, target, to } = this.#outline;
    const mayBeAmbiguous = target === 'same schema' && to === 'postgres' && from !== 'postgres';
    const types = [
      ...(traits.includes('stamp trigger') ? ['stamp'] : []),
      ...(traits.includes('where') ? ['tenant'] : []),
      ...(dice.chance(0.08) ? ['generated'] : []),
      ...(dice.chance(0.06) && this.#outline.target === 'same schema' ? ['checked'] : []),
      ...(mayBeAmbiguous && dice.chance(0.4) ? ['bytes of text'] : []),
      ...(dice.chance(0.004) ? [dice.pick(['large blob', 'large text'])] : []),
    ];
    return [...types.map((type) => this.#column(type, true)), ...this.#timeColumn()];
  }

  #timeColumn(): readonly Column[] {
    if (!this.#outline.settings.includes('timestamps')) return [];
    const type = this.#dice.pick(['write time', 'write second']);
    return [{ ...this.#column(type, false), name: 'updated_at' }];
  }
}

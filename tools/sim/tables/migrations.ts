// Changes of the schema, applied to both databases in the order that the guide asks for.
import { typeOf } from './column-types.ts';
import { partitionBounds, SchemaWriter, type Side } from './create-schema.ts';
import { messageOf } from './database.ts';
import { Dice } from './dice.ts';
import {
  type Column,
  columnsOf,
  dialectOf,
  freeColumns,
  type MigrationAction,
  relatedTables,
  type Step,
  type Table,
} from './plan.ts';
import { literal, quote } from './sql.ts';
import type { World } from './world.ts';

const ADDED_TYPES = ['int', 'varchar', 'datetime', 'varbinary', 'double'];

export class Migrations {
  readonly #world: World;
  /** Judges the target in the middle of a migration. */
  readonly #check: () => Promise<void>;

  constructor(world: World, check: () => Promise<void>) {
    this.#world = world;
    this.#check = check;
  }

  /** Returns whether the migration has taken place. */
  async apply(action: MigrationAction, step: Step): Promise<boolean> {
    const table = this.#world.table(step.table);
    if (table === undefined || table.traits.includes('audit table')) return false;
    const dice = new Dice(step.salt);
    const free = freeColumns(table).filter(
      (each) =>
        !typeOf(each).isComputed && !['checked', 'tenant', 'bytes of text'].includes(each.type),
    );
    const all: Readonly<Record<MigrationAction, () => Promise<boolean>>> = {
      'add column': () => this.addColumn(table, step, ['target', 'source']),
      'drop column': () => this.#drop(table, dice.sample(free, 1)),
      'rename column': () => this.#rename(table, dice.sample(free, 1), step),
      'rename key': () => this.#rename(table, dice.sample(columnsOf(table, table.key), 1), step),
      'widen column': () =>
        this.#widen(
          table,
          free.filter(({ type }) => /^(small)?int$/.test(type)),
        ),
      'rewrite table': () => this.#rewrite(table),
      'recreate table': () => this.#recreate(table),
      'move partition': () => this.#movePartition(table, dice),
    };
    const isDone = await all[action]();
    this.#world.count(`migration: ${action}`, Number(isDone));
    return isDone;
  }

  async #alter(side: Side, table: Table, change: string): Promise<void> {
    const world = this.#world;
    if (side === 'target' && !world.hasTarget) return;
    await world.run(side, [`alter table ${quote(world[side].kind, table)} ${change}`]);
  }

  /** A source may refuse a migration, as long as the application can still write afterwards. */
  async #attempt(table: Table, change: string): Promise<boolean> {
    try {
      await this.#alter('source', table, change);
      return true;
    } catch (error) {
      const isOurs = messageOf(error).replaceAll(this.#world.source.name, '').includes('coxswain');
      if (isOurs) this.#world.count('migration refused because of a trigger');
      this.#world.trace(`  refused: ${messageOf(error)}`);
      return false;
    }
  }

  async addColumn(table: Table, { salt }: Step, sides: readonly Side[]): Promise<boolean> {
    const world = this.#world;
    const dice = new Dice(salt);
    const type = dice.pick(ADDED_TYPES);
    const column = {
      id: salt + 1000,
      name: `added${salt}`,
      type,
      isNullable: true,
      isUnique: false,
    };
    const value = typeOf(column).nth?.(dice.below(100)) ?? null;
    for (const side of sides) {
      const fill = side === 'source' ? ` default ${literal(world.plan.from, column, value)}` : '';
      const definition = new SchemaWriter(world.plan, side).define(column, table);
      await this.#alter(side, table, `add column ${definition}${fill}`);
    }
    world.replace({ ...table, columns: [...table.columns, column] });
    return true;
  }

  async #drop(table: Table, [column]: readonly Column[]): Promise<boolean> {
    const { from, to } = this.#world.plan;
    if (column === undefined || (column.isUnique && [from, to].includes('sqlite'))) return false;
    if (!(await this.#attempt(table, `drop column ${quote(from, column)}`))) return false;
    await this.#alter('target', table, `drop column ${quote(to, column)}`);
    this.#world.replace({ ...table, columns: table.columns.filter((each) => each !== column) });
    return true;
  }

  async #rename(table: Table, [column]: readonly Column[], { salt }: Step): Promise<boolean> {
    const { from, to } = this.#world.plan;
    const isInPartitionKey = table.traits.includes('partitions') && dialectOf(from) === 'mysql';
    if (column === undefined || isInPartitionKey) return false;
    // MySQL 8.4.2 can fail in the middle of renaming a referenced column, and lose the table.
    if ([from, to].includes('mysql') && this.#isReferenced(table)) return false;
    const name = `renamed${salt}`;
    if (!(await this.#attempt(table, `rename column ${quote(from, column)} to ${name}`)))
      return false;
    await this.#alter('target', table, `rename column ${quote(to, column)} to ${name}`);
    const columns = table.columns.map((each) => (each === column ? { ...each, name } : each));
    this.#world.replace({ ...table, columns });
    return true;
  }

  #isReferenced({ id }: Table): boolean {
    return this.#world.tables.some(({ references }) =>
      references.some(({ parent }) => parent === id),
    );
  }

  /** In PostgreSQL, this also changes every value, without running a trigger. */
  async #widen(table: Table, [column]: readonly Column[]): Promise<boolean> {
    if (column === undefined) return false;
    for (const side of ['target', 'source'] as const) {
      const { kind } = this.#world[side];
      const name = quote(kind, column);
      const using = side === 'source' ? ` using ${name}::bigint + 1` : '';
      if (kind === 'postgres') await this.#alter(side, table, `alter ${name} type bigint${using}`);
      else if (kind !== 'sqlite') {
        await this.#alter(
          side,
          table,
          `modify ${name} bigint${column.isNullable ? '' : ' not null'}`,
        );
      }
    }
    // In SQLite, integers have 64 bits already, but a library may have chosen a narrower type.
    const columns = table.columns.map((each) =>
      each === column ? { ...each, type: 'bigint' } : each,
    );
    this.#world.replace({ ...table, columns });
    return true;
  }

  async #rewrite(table: Table): Promise<boolean> {
    const { from } = this.#world.plan;
    const name = quote(from, table);
    const statements = {
      postgres: `vacuum full ${name}`,
      mysql: `alter table ${name} force`,
      sqlite: 'vacuum',
    };
    await this.#world.run('source', [statements[dialectOf(from)]]);
    return true;
  }

  /** The table loses its rows, and the triggers of the library. */
  async #recreate(table: Table): Promise<boolean> {
    const world = this.#world;
    if (relatedTables(world.tables, table.id).size > 1) return false;
    // SQLite deletes the rows of a table that it drops, which their own references may forbid.
    if (world.plan.from === 'sqlite' && table.references.length > 0) return false;
    const writer = new SchemaWriter(world.plan, 'source');
    await world.run('source', [
      `drop table ${quote(world.plan.from, table)}`,
      ...writer.createTable(table, world.tables),
      ...writer.addForeignKeys(table, world.tables),
      ...writer.createTriggers(table),
    ]);
    await world.source.grant('source');
    return true;
  }

  async #movePartition(table: Table, dice: Dice): Promise<boolean> {
    const world = this.#world;
    if (!table.traits.includes('partitions')) return false;
    if (world.plan.from !== 'postgres') {
      world.needsSweep = true;
      return this.#attempt(table, 'truncate partition p0');
    }
    const partition = `part_${table.id}_0`;
    if (dice.chance(0.3)) {
      await world.run('source', [`truncate ${partition} cascade`]);
      return true;
    }
    if (!(await this.#attempt(table, `detach partition ${partition}`))) return false;
    if (dice.chance(0.6)) await this.#check();
    if (dice.chance(0.5)) {
      const first = `(select min(ctid) from ${partition})`;
      await world.run('source', [`delete from ${partition} where ctid = ${first}`]);
    }
    await this.#alter('source', table, `attach partition ${partition} ${partitionBounds(0)}`);
    return true;
  }
}

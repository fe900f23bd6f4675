// The state of the tables and triggers of a source in MariaDB or MySQL. A cursor has it, and a
// table whose state differs from that in the cursor is copied again.
import type { SqlConnection } from '../shared/sql-database.ts';
import { hashText } from '../shared/sql-text.ts';
import { hasLostTrait, mappingTrait, type TableTraits, traitsOf } from '../shared/table-traits.ts';
import { isBinary } from './mysql-catalog.ts';
import { isSameTable, qualifiedName } from './mysql-foreign-keys.ts';
import { type InstalledTrigger, readTriggers } from './mysql-installer.ts';
import {
  enforcesGtids,
  type MysqlServer,
  queryIfAllowed,
  readServer,
  readStorageIds,
} from './mysql-server.ts';
import type { MysqlTable } from './mysql-source-table.ts';

export interface MysqlLayouts {
  /** For each table, since when its changes have been captured, and with which columns. */
  readonly layouts: Readonly<Record<string, string>>;
  readonly traits?: TableTraits | undefined;
}

export interface MysqlState extends MysqlLayouts {
  readonly server: MysqlServer;
  readonly installed: readonly InstalledTrigger[];
}

/** A stream that reads the binary log has no `reader`. */
export async function readState(
  connection: SqlConnection,
  tables: readonly MysqlTable[],
  reader: string | undefined,
): Promise<MysqlState> {
  const server = await readServer(connection);
  const parents = tables.flatMap(({ cascades }) => cascades.map(({ parent }) => parent.schema));
  const installed = reader
    ? await readTriggers(connection, reader, [server.schema, ...parents])
    : [];
  const storage = await readStorageIds(connection, server, tables);
  const layouts = tables.map((table) => {
    const own = installed.filter((trigger) => isSameTable(trigger.table, table));
    const triggers = JSON.stringify(own.map(({ created, name }) => [name, created]));
    return [table.shape.name, `${hashText(triggers)}/${table.layout}`];
  });
  const traits = tables.map(({ cascades, expressions, mapping, shape }, at) => {
    const above = installed
      .filter(({ table }) => cascades.some(({ parent }) => isSameTable(parent, table)))
      .map((trigger) => `t${hashText(JSON.stringify(trigger))}`);
    const key = `k${hashText(JSON.stringify([shape.key, expressions]))}`;
    const start = server.start === undefined ? [] : [`s${server.start}`];
    return [shape.name, [mappingTrait(mapping), key, ...above, ...(storage[at] ?? []), ...start]];
  });
  return {
    server,
    installed,
    layouts: Object.fromEntries(layouts),
    traits: Object.fromEntries(traits),
  };
}

/** Whether all changes of a table have been captured between two states. */
export function isIntact(table: string, known: MysqlLayouts, now: MysqlLayouts): boolean {
  return (
    known.layouts[table] === now.layouts[table] &&
    !hasLostTrait(traitsOf(known.traits, table), traitsOf(now.traits, table))
  );
}

/** The second release lost rows with such keys, and geometries. Its cursors have no traits. */
export function mayLackRows({ columns, key }: MysqlTable, { traits }: MysqlLayouts): boolean {
  const risky = /^(enum|set|timestamp|datetime|time|float|double|decimal|bit)$/;
  const isGeometry = (type: string) => isBinary(type) && !/blob|binary/.test(type);
  return (
    traits === undefined &&
    (key.some(({ type }) => risky.test(type)) || columns.some(({ type }) => isGeometry(type)))
  );
}

/** Returns a hash that changes when a table or one of its parents is altered. It is cheap. */
export async function readDefinitions(
  connection: SqlConnection,
  tables: readonly MysqlTable[],
): Promise<string> {
  const all = tables.flatMap((table) => [table, ...table.cascades.map(({ parent }) => parent)]);
  const definitions: string[] = [];
  for (const name of new Set(all.map(qualifiedName))) {
    const [row] = (await queryIfAllowed(connection, `show create table ${name}`)) ?? [];
    definitions.push(String(row?.[1]).replace(/ AUTO_INCREMENT=\d+/, ''));
  }
  // This setting decides whether a table without transactions can have triggers.
  if (tables.some(({ blindSpot }) => blindSpot !== undefined)) {
    definitions.push(String(await enforcesGtids(connection)));
  }
  return hashText(definitions.join());
}

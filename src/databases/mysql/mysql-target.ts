// The catalog of a target in MariaDB or MySQL: its tables, and what this role may do with them.

import type { SqlConnection } from '../shared/sql-database.ts';
import { hashText, list } from '../shared/sql-text.ts';
import type { TargetCatalog } from '../sink/dialect.ts';
import type { SourceColumn, SourceTable, StoredTable } from '../sink/schema.ts';
import type { TableDesign } from '../sink/table-design.ts';
import { errorNumberOf } from './from-mysql2.ts';
import { quoteMysqlName, quoteMysqlText, sizesOf } from './mysql-catalog.ts';
import { readMysqlDesign } from './mysql-design.ts';
import { readMysqlPartitionColumns } from './mysql-key-advice.ts';
import { defineColumn, exactText, type ProposalTarget, proposeTable } from './mysql-proposals.ts';
import type { MysqlTargetTable } from './mysql-rows.ts';
import {
  type MysqlStoredColumn,
  readIdentity,
  readLimits,
  readMysqlTables,
} from './mysql-schema.ts';
import { readServer, readStorageIds } from './mysql-server.ts';

const TRIGGERS = `
  select concat_ws('/', @@max_allowed_packet, sum(crc32(trigger_name)))
  from information_schema.triggers where event_object_schema = database() and event_object_table =`;

const CREATED = `select table_name, cast(create_time as char) from information_schema.tables
  where table_schema = database() and table_name in`;

const TABLE_EXISTS = 1050;
const DENIED = [1142, 1143];

export class MysqlTarget implements TargetCatalog<MysqlStoredColumn> {
  readonly #connection: SqlConnection;
  readonly #label: string;

  constructor(connection: SqlConnection, label: string) {
    this.#connection = connection;
    this.#label = label;
  }

  readIdentity(): Promise<string> {
    return readIdentity(this.#connection, this.#label);
  }

  readTables(names: readonly string[]): ReturnType<typeof readMysqlTables> {
    return readMysqlTables(this.#connection, this.#label, names);
  }

  readDesign(id: string): Promise<TableDesign> {
    return readMysqlDesign(this.#connection, id);
  }

  async readLayouts(tables: readonly MysqlTargetTable[]): Promise<readonly string[]> {
    const layouts: string[] = [];
    for (const { sql, stored } of tables) {
      // Both take a fraction of the time that a prepared query of the catalog would.
      const definition = await this.#readDefinition(sql);
      const triggers = await this.#connection.query(`${TRIGGERS} ${quoteMysqlText(stored.id)}`);
      layouts.push(`${hashText(definition)} ${triggers.rows[0]}`);
    }
    return layouts;
  }

  /** MySQL names the character set beside a collation once the table has come from a dump. */
  async #readDefinition(sql: string): Promise<string> {
    const { rows } = await this.#connection.query(`show create table ${sql}`);
    return String(rows[0]).replace(/ AUTO_INCREMENT=\d+| CHARACTER SET \w+(?= COLLATE)/g, '');
  }

  /** The time of creation is the second choice, because more kinds of `alter table` change it. */
  async readMarks(tables: readonly MysqlTargetTable[]): Promise<readonly (readonly string[])[]> {
    const connection = this.#connection;
    const server = await readServer(connection);
    const names = tables.map(({ stored }) => ({ schema: server.schema, name: stored.id }));
    const ids = await readStorageIds(connection, server, names);
    if (ids.every(({ length }) => length > 0)) return ids;
    const { rows } = await connection.query(
      `${CREATED} (${list(names, ({ name }) => quoteMysqlText(name))})`,
    );
    return names.map(({ name }, at) =>
      ids[at]?.length
        ? ids[at]
        : rows.flatMap(([table, time]) => (table === name ? [`${time}`] : [])),
    );
  }

  async findObstacle(table: MysqlTargetTable): Promise<string | undefined> {
    if (await this.#isWritable(table)) return findLooseKey(table);
    const text = 'select database(), current_user()';
    const [database, account] = (await this.#connection.query(text)).rows[0] ?? [];
    const [, user = '', host = ''] = /^(.*)@(.*)$/s.exec(String(account)) ?? [];
    const name = `${quoteMysqlName(String(database))}.${table.sql}`;
    const role = `${quoteMysqlName(user)}@${quoteMysqlName(host)}`;
    const grant = `grant select, insert, update, delete on ${name} to ${role}`;
    return `cannot be written by this role: ${grant}`;
  }

  /** The catalog does not show the rights that come from roles, so this tries without any rows. */
  async #isWritable({ columns, sql }: MysqlTargetTable): Promise<boolean> {
    const names = columns
      .filter((each) => !each.isGenerated)
      .map(({ name }) => quoteMysqlName(name));
    const statements = [
      `delete from ${sql} where false`,
      `update ${sql} set ${list(names, (name) => `${name} = ${name}`)} where false`,
      `insert into ${sql} (${names.join()}) select ${names.join()} from ${sql} where false`,
    ];
    try {
      for (const statement of statements) await this.#connection.query(statement);
      return true;
    } catch (error) {
      const number = errorNumberOf(error);
      // Other faults show when rows are written.
      if (number === undefined) throw error;
      return !DENIED.includes(number);
    }
  }

  /** Every role may set `foreign_key_checks`. */
  checkReplica(): undefined {
    return undefined;
  }

  async #describe(): Promise<ProposalTarget> {
    const { isMariadb } = await readLimits(this.#connection);
    const text = 'select collation_name from information_schema.collations';
    return {
      isMariadb,
      collations: new Set((await this.#connection.query(text)).rows.map(String)),
    };
  }

  async readPartitionColumns({
    columns,
    id,
  }: StoredTable<MysqlStoredColumn>): Promise<readonly string[]> {
    return (await readMysqlPartitionColumns(this.#connection, id, columns)).map(({ name }) => name);
  }

  async proposeTables(tables: readonly SourceTable[]): Promise<readonly string[]> {
    const target = await this.#describe();
    return tables.map((table) => proposeTable(table, target));
  }

  async proposeColumns(
    { sql }: StoredTable<MysqlStoredColumn>,
    columns: readonly SourceColumn[],
  ): Promise<readonly string[]> {
    const target = await this.#describe();
    return [
      `alter table ${sql} ${list(columns, (each) => `add column ${defineColumn(each, target)}`)}`,
    ];
  }

  async execute(statement: string): Promise<void> {
    try {
      await this.#connection.query(statement);
    } catch (error) {
      // Another member of the cluster has been faster.
      if (errorNumberOf(error) !== TABLE_EXISTS) throw error;
    }
  }
}

/**
 * To other databases, 'a' and 'A' are two keys, and such pairs are common. Keys that collide in a
 * rarer way, as by a space at the end, are rejected one by one.
 */
function findLooseKey({ key, sql }: MysqlTargetTable): string | undefined {
  const loose = key.find(({ from, text }) => {
    const isExact = from.dialect !== 'mysql' && from.native?.looseCollation === undefined;
    const isText = /^(text|character|varchar|"char")/.test(from.type);
    return isExact && isText && text !== undefined && !text.collation.endsWith('_bin');
  });
  if (loose === undefined) return undefined;
  const type = `varchar(${sizesOf(loose)[0] ?? 191}) ${exactText(loose.limits)} not null`;
  const statement = `alter table ${sql} modify ${quoteMysqlName(loose.name)} ${type}`;
  return `does not distinguish 'a' from 'A' in its key: ${statement}`;
}

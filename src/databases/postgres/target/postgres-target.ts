// The catalog of a target in PostgreSQL: its tables, and what this role may do with them.
import type { SqlConnection } from '../../shared/sql-database.ts';
import { list } from '../../shared/sql-text.ts';
import type { TargetCatalog } from '../../sink/dialect.ts';
import type {
  SourceColumn,
  SourceTable,
  StoredTable,
  TargetTable,
  TypeDefinition,
} from '../../sink/schema.ts';
import type { TableDesign } from '../../sink/table-design.ts';
import { withoutSearchPath } from '../catalog.ts';
import { findRoot, readPartitionColumns } from '../key-advice.ts';
import { readPostgresDesign } from '../postgres-design.ts';
import { tryQuery } from './postgres-attempt.ts';
import { defineColumn, definitionsFor, proposeTable, truncateName } from './postgres-proposals.ts';
import {
  type PostgresColumn,
  type PostgresTable,
  READ_IDENTITY,
  readPostgresTables,
} from './postgres-schema.ts';
import { LOCK_SCHEMA } from './postgres-streams.ts';

/** It holds until the transaction ends. */
export const AS_REPLICA = 'set local session_replication_role = replica';

const PLAN_SCANS = 'set local enable_seqscan = on; set local enable_hashjoin = on';

/** A row of the catalog gets another `xmin` whenever it changes. */
const LAYOUTS = `
  select concat_ws('/', x.oid,
    (select sum(xmin::text::bigint) from pg_attribute where attrelid = x.oid),
    (select sum(xmin::text::bigint) from pg_trigger where tgrelid = x.oid),
    (select sum(indexrelid::bigint) from pg_index where indrelid = x.oid))
  from unnest($1::text[]) with ordinality u(name, n), cast(to_regclass(name) as oid) x(oid)
  order by n`;

const RIGHTS = `
  select has_schema_privilege(c.relnamespace, 'usage'), c.relnamespace::regnamespace,
    has_table_privilege(c.oid, 'delete'), row_security_active(c.oid), quote_ident(current_user),
    (select quote_ident(rulename) from pg_rewrite
      where ev_class = c.oid and ev_type in ('2', '3') and ev_enabled in ('O', 'A') limit 1)
  from pg_class c where c.oid = $1::oid`;

/** The statement that makes each deferrable unique or exclusion constraint immediate. */
const DEFERRABLE = `
  select format('alter table %s.%I drop constraint %3$I, add constraint %3$I %s',
    c.relnamespace::regnamespace, c.relname, k.conname,
    regexp_replace(pg_get_constraintdef(k.oid), ' DEFERRABLE( INITIALLY DEFERRED)?$', ''))
  from pg_constraint k join pg_class c on c.oid = k.conrelid
  where k.condeferrable and k.contype in ('p', 'u', 'x') and k.conparentid = 0
    and (c.oid = $1::oid or c.oid in (select relid from pg_partition_tree($1::oid))) order by 1`;

const EXISTING = `
  select 'schema ' || nspname from pg_namespace union all
  select 'extension ' || extname from pg_extension union all
  select 'type ' || format_type(oid, null) from pg_type where oid >= 16384`;

export class PostgresTarget implements TargetCatalog<PostgresColumn> {
  readonly #connection: SqlConnection;
  readonly #label: string;
  readonly #isTwoWay: boolean;
  /** The number of each table that `readTables` has found. */
  readonly #oids = new Map<string, string>();

  constructor(connection: SqlConnection, label: string, isTwoWay: boolean) {
    this.#isTwoWay = isTwoWay;
    this.#connection = connection;
    this.#label = label;
  }

  async readIdentity(): Promise<string> {
    return String((await this.#connection.query(READ_IDENTITY)).rows[0]?.[0]);
  }

  async readTables(names: readonly string[]): Promise<readonly (PostgresTable | undefined)[]> {
    const stored = names.map((name) => (/[".]/.test(name) ? name : truncateName(name)));
    const tables = await readPostgresTables(this.#connection, this.#label, stored);
    for (const table of tables)
      if (table !== undefined) this.#oids.set(table.id, table.catalog.oid);
    return tables;
  }

  readDesign(id: string): Promise<TableDesign> {
    return readPostgresDesign(this.#connection, id);
  }

  async readLayouts(tables: readonly TargetTable[]): Promise<readonly string[]> {
    const { rows } = await this.#connection.query(LAYOUTS, [tables.map(({ sql }) => sql)]);
    return rows.map(([layout]) => String(layout));
  }

  async readMarks(tables: readonly TargetTable[]): Promise<readonly (readonly string[])[]> {
    const text =
      'select to_regclass(name)::oid from unnest($1::text[]) with ordinality u(name, n) order by n';
    const { rows } = await this.#connection.query(text, [tables.map(({ sql }) => sql)]);
    return rows.map(([oid]) => (oid ? [oid] : []));
  }

  async findObstacle({ columns, sql }: TargetTable<PostgresColumn>): Promise<string | undefined> {
    const { rows } = await this.#connection.query(RIGHTS, [this.#oids.get(sql) ?? null]);
    const [canUse, schema, canDelete, hasPolicies, role, rule] = rows[0] ?? [];
    const problem = 'cannot be written by this role';
    if (canUse === 'f') return `${problem}: grant usage on schema ${schema} to ${role}`;
    const isBarred = ({ canRead, canWrite, isGenerated }: PostgresColumn) =>
      !canRead || !(canWrite || isGenerated);
    if (canDelete === 'f' || columns.some(isBarred)) {
      return `${problem}: grant select, insert, update, delete on ${sql} to ${role}`;
    }
    if (hasPolicies === 't') {
      const remedy = `alter role ${role} bypassrls`;
      return `has row-level security, which could hide rows from this role: ${remedy}`;
    }
    if (typeof rule !== 'string') return this.#isTwoWay ? this.#findDeferrable(sql) : undefined;
    return `has a rule, which prevents upserts: alter table ${sql} disable rule ${rule}`;
  }

  /** Such constraints are checked by triggers, and a replica runs none. */
  async #findDeferrable(sql: string): Promise<string | undefined> {
    const { rows } = await this.#connection.query(DEFERRABLE, [this.#oids.get(sql) ?? null]);
    if (rows.length === 0) return undefined;
    const problem = 'has a deferrable constraint, which would not be checked for replicated rows';
    return `cannot be a two-way table: it ${problem}: ${rows.join('; ')}`;
  }

  async checkReplica(): Promise<string | undefined> {
    const right = await findReplicaRight(this.#connection);
    return right && `use writeAs: 'replica' with ${right}`;
  }

  readPartitionColumns({ sql }: StoredTable<PostgresColumn>): Promise<readonly (string | null)[]> {
    return readPartitionColumns(this.#connection, this.#oids.get(sql) ?? '0');
  }

  async proposeTables(tables: readonly SourceTable[]): Promise<readonly string[]> {
    const text = "select word from pg_get_keywords() where catcode <> 'U'";
    const keywords = new Set((await this.#connection.query(text)).rows.map(String));
    const proposals = tables.map((table) => proposeTable(table, keywords));
    const types = await this.#proposeTypes(proposals.flatMap(({ definitions }) => definitions));
    return [...types, ...proposals.map(({ statement }) => statement)];
  }

  /** The columns allow null, because the table may have rows. */
  async proposeColumns(
    { sql }: StoredTable<PostgresColumn>,
    columns: readonly SourceColumn[],
  ): Promise<readonly string[]> {
    const additions = list(columns, (column) => `add column ${defineColumn(column)}`);
    const root = await findRoot(this.#connection, this.#oids.get(sql) ?? '0');
    return [
      ...(await this.#proposeTypes(definitionsFor(columns))),
      `alter table ${root ?? sql} ${additions}`,
    ];
  }

  async #proposeTypes(definitions: readonly TypeDefinition[]): Promise<readonly string[]> {
    const connection = this.#connection;
    const { rows } = await withoutSearchPath(connection, () => connection.query(EXISTING));
    const existing = new Set(rows.map(String));
    return definitions.flatMap(({ kind, name, statement }) => {
      const isKnown = existing.has(`${kind} ${name}`);
      existing.add(`${kind} ${name}`);
      return isKnown ? [] : [statement];
    });
  }

  async lock(): Promise<void> {
    await this.#connection.query(LOCK_SCHEMA);
  }

  async execute(statement: string): Promise<void> {
    // The settings for batches would make the check of a foreign key look up each row.
    await this.#connection.query(`${PLAN_SCANS}; ${statement}`);
  }
}

/**
 * Returns what the role lacks to write as a replica, or undefined. Managed services grant this
 * right in ways of their own, so only trying is reliable.
 */
export async function findReplicaRight(connection: SqlConnection): Promise<string | undefined> {
  if ('rows' in (await tryQuery(connection, AS_REPLICA, undefined, true))) return undefined;
  const text = "select quote_ident(current_user), current_setting('server_version_num')";
  const [role, version] = (await connection.query(text)).rows[0] ?? [];
  const grant = `grant set on parameter session_replication_role to ${role}`;
  return Number(version) < 150_000 ? 'a superuser' : `the permission from "${grant}"`;
}

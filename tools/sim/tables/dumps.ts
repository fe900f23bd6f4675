// Logical dumps: a restore creates every table and trigger again, and loads the rows. PostgreSQL's
// own programs make its dumps. The others are kept in temporary tables.
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { findPrograms } from '../../../examples/15-databases/local/postgres-programs.ts';
import type { Address, Session } from './database.ts';
import { quote } from './sql.ts';

type Restore = () => Promise<void>;

const run = promisify(execFile);

/** `empty` has the statements that remove everything from the database. */
export async function dumpPostgres(
  { host, port, user }: Address,
  name: string,
  empty: string,
): Promise<Restore> {
  const programs = findPrograms() ?? '';
  const flags = ['-h', host, '-p', String(port), '-U', user, '-d', name];
  const { stdout } = await run(join(programs, 'pg_dump'), flags, { maxBuffer: 2 ** 29 });
  return async () => {
    const loading = run(join(programs, 'psql'), [...flags, '-qX1', '-v', 'ON_ERROR_STOP=1']);
    // If it ends early, its own error says why.
    loading.child.stdin?.on('error', () => undefined).end(`${empty};\n${stdout}`);
    await loading;
  };
}

const MYSQL_COLUMNS = `select table_name, column_name from information_schema.columns
  where table_schema = database() and extra not regexp '(VIRTUAL|STORED) GENERATED'`;
const MYSQL_TRIGGERS = `select trigger_name from information_schema.triggers
  where trigger_schema = database() order by action_order`;

export async function dumpMysql(admin: Session): Promise<Restore> {
  const quoted = (name: unknown) => quote('mysql', { name: String(name) });
  const columns = await admin.select(MYSQL_COLUMNS);
  const tables = [...new Set(columns.map(([table]) => table))];
  const [[mode] = []] = await admin.select('select @@sql_mode');
  const leniently = (statements: readonly string[]) =>
    admin.run(`set sql_mode = 'NO_AUTO_VALUE_ON_ZERO', foreign_key_checks = 0;
      ${statements.join(';\n')}; set sql_mode = '${mode}', foreign_key_checks = 1`);
  const statements = [`drop table ${tables.map(quoted).join(', ')}`];
  for (const [at, table] of tables.entries()) {
    const own = columns.flatMap(([each, column]) => (each === table ? quoted(column) : [])).join();
    await leniently([`create temporary table dump_${at} select ${own} from ${quoted(table)}`]);
    const [[, definition] = []] = await admin.select(`show create table ${quoted(table)}`);
    const load = `insert into ${quoted(table)} (${own}) select * from dump_${at}`;
    statements.push(String(definition), load, `drop temporary table dump_${at}`);
  }
  for (const [name] of await admin.select(MYSQL_TRIGGERS)) {
    const [[, own, definition] = []] = await admin.select(`show create trigger ${quoted(name)}`);
    // MySQL keeps the semicolon of a trigger that was created among other statements.
    statements.push(`set sql_mode = '${own}'`, String(definition).replace(/;\s*$/, ''));
  }
  return () => leniently(statements);
}

export async function dumpSqlite(admin: Session): Promise<Restore> {
  const schema = await admin.select('select type, name, sql from sqlite_schema where sql not null');
  const statements: string[] = [];
  const tables = schema.filter(([type]) => type === 'table');
  const isCounters = (name: unknown) => name === 'sqlite_sequence';
  // Loading a table moves its counter, so the counters come last.
  tables.sort(([, one], [, other]) => Number(isCounters(one)) - Number(isCounters(other)));
  for (const [at, [, name, definition]] of tables.entries()) {
    const table = quote('sqlite', { name: String(name) });
    const columns = await admin.select(`pragma table_info(${table})`);
    const own = columns.map(([, column]) => quote('sqlite', { name: String(column) })).join();
    await admin.run(`create temp table dump_${at} as select ${own} from main.${table}`);
    statements.push(
      isCounters(name) ? `delete from ${table}` : `drop table ${table}; ${definition}`,
      `insert into ${table} (${own}) select * from dump_${at}; drop table dump_${at}`,
    );
  }
  statements.push(...schema.flatMap(([type, , sql]) => (type === 'table' ? [] : String(sql))));
  return () =>
    admin.run(`pragma foreign_keys = off; ${statements.join(';\n')}; pragma foreign_keys = on`);
}

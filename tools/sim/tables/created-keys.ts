// After a cutover, each table from `createTables` has the unique and foreign keys of its source.
// Only a finding with a reason may excuse one.
import { type Dialect, dialectOf, filterOf, type Table } from './plan.ts';
import { Broken, type World } from './world.ts';

/** Rows of a table and one of its columns that has a unique index of its own. */
const UNIQUE_COLUMNS: Readonly<Record<Dialect, string>> = {
  postgres: `select relname, attname from pg_index join pg_class c on c.oid = indrelid
    join pg_attribute on (attrelid, attnum) = (indrelid, indkey[0])
    where indisunique and indnatts = 1`,
  mysql: `select table_name, min(column_name) from information_schema.statistics
    where table_schema = database() and non_unique = 0
    group by table_name, index_name having count(*) = 1`,
  sqlite: `select m.name as own, min(c.name) as other from sqlite_schema m,
    pragma_index_list(m.name) i, pragma_index_info(i.name) c
    where i."unique" group by i.name having count(*) = 1`,
};

/** Rows of a table and one of its parents. */
const PARENTS: Readonly<Record<Dialect, string>> = {
  postgres: `select c.relname as own, p.relname as other from pg_constraint
    join pg_class c on c.oid = conrelid join pg_class p on p.oid = confrelid`,
  mysql: `select table_name, referenced_table_name from information_schema.referential_constraints
    where constraint_schema = database()`,
  sqlite: 'select m.name, f."table" from sqlite_schema m, pragma_foreign_key_list(m.name) f',
};

/** `findings` are the names that `cutOver` has accepted. */
export async function checkCreatedKeys(world: World, findings: readonly string[]): Promise<void> {
  const dialect = dialectOf(world.plan.to);
  const read = async (text: string) =>
    new Set((await world.target.admin.select(text)).map((row) => JSON.stringify(row)));
  const [uniques, parents] = [await read(UNIQUE_COLUMNS[dialect]), await read(PARENTS[dialect])];
  const expectKey = (kind: string, isPresent: boolean, [table, ...others]: readonly Table[]) => {
    if (isPresent) return world.count(`created keys: ${kind}`);
    const isPart = [table, ...others].some((each) => each && filterOf(each) !== undefined);
    // MariaDB and MySQL cannot index long texts, and defer no key.
    const hasReason = isPart || world.has('timestamps') || dialect === 'mysql';
    const isNamed = findings.some((name) => name.startsWith(`${kind}:${table?.name}.`));
    if (hasReason && isNamed) return world.count(`created keys left to a finding: ${kind}`);
    throw new Broken('application fails', `${table?.name} lacks a key: ${kind}; ${findings}`);
  };
  for (const table of world.listed) {
    const has = (found: ReadonlySet<string>, other: string) =>
      found.has(JSON.stringify([table.name, other]));
    for (const { name } of table.columns.filter(({ isUnique }) => isUnique)) {
      expectKey('index', has(uniques, name), [table]);
    }
    for (const parent of table.references.flatMap(({ parent: id }) => world.table(id) ?? [])) {
      expectKey('foreign-key', has(parents, parent.name), [table, parent]);
    }
  }
}

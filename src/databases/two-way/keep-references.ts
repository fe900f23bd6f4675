// Keeps the foreign keys of two-way tables true. Rows are written as a replica, for which
// PostgreSQL checks none. So a batch is checked once it is written, and is written again without
// the changes that have broken a key, or have given a row another parent. Those are rejected.
import type { ColumnValue, Row } from '../../contracts/index.ts';
import type { PostgresColumn } from '../postgres/target/postgres-schema.ts';
import { readProgress } from '../shared/copy-progress.ts';
import type { SqlConnection } from '../shared/sql-database.ts';
import { list, quoteName, quoteText, unnest } from '../shared/sql-text.ts';
import type { ArbitratedBatch, RowRefusal, TableStep } from '../sink/dialect.ts';
import type { TargetTable } from '../sink/schema.ts';
import { runAsync } from '../sink/work.ts';
import {
  type Parents,
  readParents,
  readReferences,
  referenceId,
  type VersionedLink,
} from './references.ts';
import { areStrangers } from './row-version.ts';
import { hashKey, keyClauses, VERSIONS } from './version-table.ts';

interface CheckedBatch extends ArbitratedBatch<PostgresColumn> {
  /** Stores the versions of rows that are written. */
  record(step: ReferringStep): Promise<void>;
  /** The parents that a row has in the source. Undefined if any parent with the key will do. */
  readonly parentsOf: ((row: Row) => Parents | undefined) | undefined;
}

type GuardedKey = VersionedLink<TargetTable<PostgresColumn>>;
type ReferringStep = TableStep<PostgresColumn>;
type BrokenRow = RowRefusal<PostgresColumn>;

/** Returns the rows of a step that break a key, once the batch is written. */
interface ReferenceCheck {
  readonly step: ReferringStep;
  readonly message: string;
  /** Whether it needs the versions of the rows that the batch has written. */
  readonly readsVersions?: true;
  findBroken(): Promise<readonly Row[]>;
}

/** Each round may only find the next link of a chain. After so many, whole steps are rejected. */
const MAX_ROUNDS = 20;
/** During a copy, most such rows only wait for a later page, and each round writes a page again. */
const MAX_COPY_ROUNDS = 3;
const MAX_WAITING_ROWS = 10_000;

export async function writeKeepingReferences(
  connection: SqlConnection,
  batch: CheckedBatch,
): Promise<readonly BrokenRow[]> {
  const checks = batch.steps.length === 0 ? [] : await planChecks(connection, batch);
  const broken = new Map<Row, BrokenRow>();
  const maxRounds = readProgress(batch.progress).length > 0 ? MAX_COPY_ROUNDS : MAX_ROUNDS;
  if (checks.length > 0) await connection.query('savepoint references_kept');
  for (let round = 1; ; round++) {
    const steps = batch.steps
      .map((step) => ({ ...step, rows: step.rows.filter((row) => !broken.has(row)) }))
      .filter(({ rows }) => rows.length > 0);
    const refusals = await runAsync(batch.write(steps));
    const unwritten = new Set([...broken.keys(), ...refusals.map(({ row }) => row)]);
    const before = broken.size;
    const run = async (chosen: readonly ReferenceCheck[]) => {
      for (const { findBroken, message, step } of chosen) {
        const found = (await findBroken()).filter((row) => !unwritten.has(row));
        const { table, type } = step;
        const fault = { kind: 'reference', code: '23503', message } as const;
        for (const row of found.length > 0 && round >= maxRounds ? step.rows : found) {
          if (!broken.has(row)) broken.set(row, { table, type, row, fault });
        }
      }
    };
    await run(checks.filter(({ readsVersions }) => !readsVersions));
    if (broken.size === before) {
      for (const step of steps) {
        await batch.record({ ...step, rows: step.rows.filter((row) => !unwritten.has(row)) });
      }
      await run(checks.filter(({ readsVersions }) => readsVersions));
    }
    if (broken.size === before) return refusals.concat([...broken.values()]);
    await connection.query('rollback to savepoint references_kept');
  }
}

async function planChecks(
  connection: SqlConnection,
  batch: CheckedBatch,
): Promise<readonly ReferenceCheck[]> {
  const { parentsOf, steps, tables } = batch;
  const checks: ReferenceCheck[] = [];
  for (const reference of await readReferences(connection, tables)) {
    for (const step of steps.filter((each) => each.rows.length > 0)) {
      const isPut = step.type === 'put';
      if (isPut && step.table === reference.child) {
        checks.push(checkParents(connection, reference, step, mayComeLater(reference, batch)));
        if (parentsOf) checks.push(checkKinship(connection, reference, step, parentsOf));
      }
      if (step.table === reference.parent && !(isPut && refersToKey(reference))) {
        checks.push(await checkChildren(connection, reference, step));
      }
    }
  }
  return checks;
}

function refersToKey({ columns, parent }: GuardedKey): boolean {
  const isReferenced = ({ name }: PostgresColumn) => columns.some(([, each]) => each === name);
  return parent?.key.length === columns.length && parent.key.every(isReferenced);
}

/**
 * Parents are copied first, unless tables refer to themselves or to each other. Such rows wait as
 * rejected rows, and are then written together. If too many wait for one batch, they might wait for
 * ever, so from then on a copy may bring a child before its parent.
 */
function mayComeLater(
  reference: GuardedKey,
  { progress, rejected, tables }: CheckedBatch,
): boolean {
  if (rejected < MAX_WAITING_ROWS) return false;
  const { child, parent } = reference;
  if (child === undefined || parent === undefined || !refersToKey(reference)) return false;
  const isCopying = readProgress(progress).some(({ table }) => table === parent.name);
  return isCopying && tables.indexOf(parent) >= tables.indexOf(child);
}

function checkParents(
  connection: SqlConnection,
  { columns, name, parent, parentSql }: GuardedKey,
  step: ReferringStep,
  mayComeLater: boolean,
): ReferenceCheck {
  const { from, isRow, values } = keyClauses(step.table, step.rows);
  const own = (column: string) => `c.${quoteName(column)}`;
  const isSet = list(columns, ([column]) => `${own(column)} is not null`, ' and ');
  const isParent = list(columns, ([it, its]) => `p.${quoteName(its)} = ${own(it)}`, ' and ');
  const key = (parent?.key ?? []).flatMap(({ name: part, type }) =>
    columns.filter(([, its]) => its === part).map(([it]) => `${own(it)}::${type}::text`),
  );
  const wasDeleted = `exists (select from ${VERSIONS} where tab = ${quoteText(parent?.sql ?? '')}
    and key_hash = ${hashKey(`array[${key.join()}]`)} and origin is not null)`;
  // As for the application's own rows, the lock keeps the parent until the commit.
  const text = `select x.n from ${from}, lateral (
      select ${list(columns, ([column]) => `t.${quoteName(column)}`)}
      from ${step.table.sql} t where ${isRow} offset 0) c
    where ${isSet} and not exists (select from ${parentSql} p where ${isParent} for key share)
      and ${mayComeLater ? wasDeleted : 'true'}`;
  const problem = `the row would break the foreign key ${name}, because its parent is missing here`;
  return {
    step,
    message: `${problem}; write the parent again, or change or delete this row`,
    findBroken: async () => rowsAt(step.rows, (await connection.query(text, values)).rows),
  };
}

/**
 * A row must not become the child of another row that has its parent's key or unique value. The
 * origins tell them apart, even if the parent has not come yet. `checkParents` holds the locks.
 */
function checkKinship(
  connection: SqlConnection,
  reference: GuardedKey,
  step: ReferringStep,
  parentsOf: (row: Row) => Parents | undefined,
): ReferenceCheck {
  const id = referenceId(reference);
  const rows = step.rows.filter((row) => parentsOf(row)?.has(id));
  const problem = `the foreign key ${reference.name} would give the row another parent here`;
  return {
    step,
    message: `${problem}; it follows once its own parent in ${reference.parentSql} is accepted`,
    readsVersions: true,
    findBroken: async () => {
      const found = await readParents(connection, reference, rows);
      return rows.filter((row) => {
        const [sent, own] = [parentsOf(row)?.get(id), found.get(row)];
        return sent && own && (sent.key !== own.key || areStrangers(sent.state, own.state));
      });
    },
  };
}

/** Call it before the step is written, because it reads the values that children refer to. */
async function checkChildren(
  connection: SqlConnection,
  { childSql, columns, name, parentSql }: GuardedKey,
  step: ReferringStep,
): Promise<ReferenceCheck> {
  const { from, isRow, values } = keyClauses(step.table, step.rows);
  const texts = list(columns, ([, column]) => `t.${quoteName(column)}::text`);
  const read = `select x.n, own.* from ${from},
    lateral (select ${texts} from ${parentSql} t where ${isRow} offset 0) own`;
  const { rows: old } = await connection.query(read, values);
  const has = (sql: string, side: 0 | 1) => {
    const isSame = list(
      columns,
      (it, at) => `t.${quoteName(it[side])} = x.c${at}::${it[2]}`,
      ' and ',
    );
    return `exists (select from ${sql} t where ${isSame})`;
  };
  const text = `select x.n from ${unnest(columns.length)}
    where not ${has(parentSql, 1)} and ${has(childSql, 0)}`;
  const referenced = columns.map((_, at) => old.map((row) => row[at + 1] ?? null));
  const problem = `the change would break the foreign key ${name} of ${childSql}`;
  return {
    step,
    message: `${problem}; change or delete the children here, or write this row again`,
    findBroken: async () =>
      rowsAt(rowsAt(step.rows, old), (await connection.query(text, referenced)).rows),
  };
}

/** Each result begins with the number of a row, from 1. */
function rowsAt(rows: readonly Row[], results: readonly (readonly ColumnValue[])[]): Row[] {
  return results.map(([n]) => rows[Number(n) - 1] ?? {});
}

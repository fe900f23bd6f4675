// The part of `cutOver` that concerns more than rows: it moves the target's sequences, and names
// what the application would still miss there.

import type { TableShape } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { sqlStateOf } from '../shared/database-error.ts';
import { type FreeSequence, NO_SUCH_SEQUENCE } from '../shared/database-probe.ts';
import { SqlSink } from '../sink/sql-sink.ts';
import { bothSides, type StreamAccess } from './stream-access.ts';

/** A column of the target that takes its values from a sequence or a counter. */
export interface SequencePosition {
  /** The table, by the name that the host gave to it. */
  readonly table: string;
  /** The column's name in the target. */
  readonly column: string;
  /** New rows get numbers after this one. */
  readonly last: string;
}

export interface CarriedOver {
  readonly sequences: readonly SequencePosition[];
  readonly warnings: readonly string[];
}

export async function carryOver(
  access: StreamAccess,
  shapes: readonly TableShape[],
): Promise<CarriedOver> {
  const parts: CarriedOver[] = [];
  const advanceAll = async () => {
    for (const shape of shapes) parts.push(await advanceSequences(access, shape));
  };
  // MariaDB and MySQL move a counter with `alter table`.
  const { signal, sink } = access;
  await (sink instanceof SqlSink ? sink.keepMarks(advanceAll, signal) : advanceAll());
  const warnings = parts.flatMap((part) => part.warnings);
  warnings.push(...(await checkMisreadings(access)));
  const checks = {
    'the sequences of no column': advanceFreeSequences,
    'the large objects': checkLargeObjects,
    'the foreign keys': checkForeignKeys,
  };
  for (const [subject, check] of Object.entries(checks)) {
    const found = await check(access, shapes).catch(reasonOfRefusal);
    if (typeof found === 'string') warnings.push(`${subject} could not be checked: ${found}`);
    else warnings.push(...found);
  }
  return { sequences: parts.flatMap((part) => part.sequences), warnings };
}

async function advanceSequences(
  { mappings, probes: { source, target }, signal }: StreamAccess,
  shape: TableShape,
): Promise<CarriedOver> {
  if (target === undefined) return { sequences: [], warnings: [] };
  const [from, to] = bothSides(shape, mappings);
  const inSource = await source?.readSequences(from, signal);
  // A target may spell a column in another case than the source does.
  const inTarget = [...(await target.readSequences(to, signal)).keys()];
  const used = new Map<string, bigint>();
  const warnings: string[] = [];
  for (const [at, name] of to.columns.entries()) {
    const numbering = inSource?.get(from.columns[at] ?? '');
    if (numbering === undefined) continue;
    const column =
      inTarget.find((each) => each === name) ??
      inTarget.find((each) => each.toLowerCase() === name.toLowerCase());
    const subject = `column ${name} of ${to.name}`;
    if (column === undefined) {
      const remedy = 'give it a sequence, or let the application choose its values';
      warnings.push(`${subject} is numbered in the source, but not in the target; ${remedy}`);
    } else if (numbering.grant !== undefined) {
      const fact = `this role cannot read the source's sequence for ${subject}`;
      warnings.push(`${fact}, so the target may use a number again: ${numbering.grant}`);
    } else if (numbering.last !== undefined) used.set(column, numbering.last);
  }
  const moved = [...(await target.advanceSequences(to, used, signal))];
  const sequences = moved.map(([column, last]) => ({ table: shape.name, column, last: `${last}` }));
  return { sequences, warnings };
}

async function checkMisreadings({
  probes: { target },
  signal,
  sink,
}: StreamAccess): Promise<readonly string[]> {
  const warnings: string[] = [];
  for (const { query, text } of sink instanceof SqlSink ? sink.misreadings : []) {
    const count = query && target?.countRows(`${query} limit 1`, signal).catch(reasonOfRefusal);
    if ((await count) !== 0) warnings.push(text);
  }
  return warnings;
}

/** With a list of tables, such a sequence may belong to another application. */
async function advanceFreeSequences({
  all,
  probes: { source, target },
  signal,
}: StreamAccess): Promise<readonly string[]> {
  if (all === undefined || target === undefined) return [];
  const advance = async (sequence: FreeSequence) => {
    if (sequence.grant !== undefined) return `this role cannot read it: ${sequence.grant}`;
    if (target.advanceFreeSequence === undefined) return NO_SUCH_SEQUENCE;
    return target.advanceFreeSequence(sequence, signal);
  };
  const warnings: string[] = [];
  for (const sequence of (await source?.readFreeSequences?.(signal)) ?? []) {
    const { last, name, schema } = sequence;
    const obstacle = await advance(sequence).catch(reasonOfRefusal);
    if (obstacle === undefined) continue;
    const subject = `the sequence ${schema === undefined ? '' : `${schema}.`}${name}`;
    const position = last === undefined ? '' : ` past ${last}`;
    warnings.push(`${subject} was not moved${position}, because ${obstacle}`);
  }
  return warnings;
}

async function checkLargeObjects(
  { all, probes: { source, target }, signal }: StreamAccess,
  shapes: readonly TableShape[],
): Promise<readonly string[]> {
  const types = shapes.flatMap(({ columns }) => columns.map(({ type }) => type));
  if (all === undefined && !types.some((type) => /^(oid|.*\.lo)(\[\])?$/.test(type))) return [];
  const own = await source?.readLargeObjects?.(signal);
  if (own === undefined || own.rows === 0) return [];
  const copied = await target?.readLargeObjects?.(signal);
  if (copied?.rows === own.rows && copied.sum === own.sum) return [];
  const fact = `large objects are not replicated, and the source has ${own.rows}`;
  return [`${fact}; copy them with pg_dump, or store them in a bytea column`];
}

/**
 * A replica skips foreign keys, and the source may not have enforced the same ones. All are
 * checked, because the stream may have written as a replica at some earlier time.
 */
async function checkForeignKeys(
  { mappings, probes: { target }, signal }: StreamAccess,
  shapes: readonly TableShape[],
): Promise<readonly string[]> {
  if (target === undefined) return [];
  const tables = shapes.map((shape) => bothSides(shape, mappings)[1]);
  const warnings: string[] = [];
  for (const { child, parent, query } of await target.readForeignKeys(tables, signal)) {
    const count = await target.countRows(query, signal).catch(reasonOfRefusal);
    if (count === 0) continue;
    const key = `the foreign key from ${child} to ${parent}`;
    const fact =
      typeof count === 'string'
        ? `${key} could not be checked in the target (${count})`
        : `${count} of the target's rows break ${key}`;
    warnings.push(`${fact}; to find such rows, run ${query.replace('select 1', 'select *')}`);
  }
  return warnings;
}

/** A refusal by the database becomes a warning. An abort or a lost connection ends the call. */
function reasonOfRefusal(error: unknown): string {
  const isRefusal = error instanceof CoxswainError && error.code === 'ERR_DATABASE';
  if (isRefusal && (!error.retryable || sqlStateOf(error.cause) !== undefined))
    return error.message;
  throw error;
}

// The part of `cutOver` that concerns more than rows: it moves the target's sequences, and names
// what the application would still miss there.

import type { TableShape } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { sqlStateOf } from '../shared/database-error.ts';
import {
  type DatabaseProbe,
  type FreeSequence,
  NO_SUCH_SEQUENCE,
  type SchemaObject,
  type SequenceObstacle,
} from '../shared/database-probe.ts';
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

/** Something that the application would miss in the target. */
export interface CutOverFinding {
  /** The name by which the option `accept` lets it pass, such as `sequence:orders_seq`. */
  readonly name: string;
  /** What is wrong, and the remedy. */
  readonly message: string;
}

export interface CarriedOver {
  readonly sequences: readonly SequencePosition[];
  readonly findings: readonly CutOverFinding[];
}

/** `column` is the target's, with its table. */
type StuckSequence = SequenceObstacle & { readonly column: string };

interface AdvancedTable extends CarriedOver {
  readonly stuck: readonly StuckSequence[];
}

type TargetCheck = (
  access: StreamAccess,
  shapes: readonly TableShape[],
) => Promise<readonly CutOverFinding[]>;

/** The checks that change nothing. They may read whole tables. */
export async function inspectTarget(
  access: StreamAccess,
  shapes: readonly TableShape[],
): Promise<readonly CutOverFinding[]> {
  return [
    ...(await attempt('tables', checkTables, access, shapes)),
    ...(await attempt('definitions', checkDefinitions, access, shapes)),
    ...(await attempt('large-objects', checkLargeObjects, access, shapes)),
    ...(await attempt('views', checkViews, access, shapes)),
    ...(await attempt('foreign-keys', checkForeignKeys, access, shapes)),
  ];
}

/** With `isDryRun`, it only finds out whether and where they would move. */
export async function advanceSequences(
  access: StreamAccess,
  shapes: readonly TableShape[],
  isDryRun: boolean,
): Promise<CarriedOver> {
  const parts: AdvancedTable[] = [];
  for (const shape of shapes) parts.push(await advanceTable(access, shape, isDryRun));
  refuseStuck(parts.flatMap(({ stuck }) => stuck));
  const advanceFree = () => advanceFreeSequences(access, shapes, isDryRun);
  const free = await attempt('sequences', advanceFree, access, shapes);
  return {
    sequences: parts.flatMap(({ sequences }) => sequences),
    findings: [...parts.flatMap(({ findings }) => findings), ...free],
  };
}

/** This is no finding, because the application's inserts would get numbers that are in use. */
function refuseStuck(stuck: readonly StuckSequence[]): void {
  if (stuck.length === 0) return;
  const all = (field: keyof StuckSequence, separator: string) =>
    [...new Set(stuck.map((each) => each[field]))].join(separator);
  const fact = `the target's next value cannot be set for ${all('column', ', ')}`;
  const message = `${fact}, because ${all('reason', ' and ')}: ${all('statement', '; ')}`;
  throw new CoxswainError('ERR_SCHEMA', `sync.cutOver: ${message}`);
}

/** A check that a database refuses is a finding too. */
async function attempt(
  subject: string,
  check: TargetCheck,
  ...args: Parameters<TargetCheck>
): ReturnType<TargetCheck> {
  const found = await check(...args).catch(reasonOfRefusal);
  if (typeof found !== 'string') return found;
  const message = `the ${subject.replace('-', ' ')} could not be checked: ${found}`;
  return [{ name: `unchecked:${subject}`, message }];
}

async function advanceTable(
  { mappings, probes: { source, target }, signal }: StreamAccess,
  shape: TableShape,
  isDryRun: boolean,
): Promise<AdvancedTable> {
  if (target === undefined) return { sequences: [], findings: [], stuck: [] };
  const [from, to] = bothSides(shape, mappings);
  const inSource = await source?.readSequences(from, signal);
  // A target may spell a column in another case than the source does.
  const inTarget = [...(await target.readSequences(to, signal)).keys()];
  const used = new Map<string, bigint>();
  const findings: CutOverFinding[] = [];
  for (const [at, name] of to.columns.entries()) {
    const numbering = inSource?.get(from.columns[at] ?? '');
    if (numbering === undefined) continue;
    const column =
      inTarget.find((each) => each === name) ??
      inTarget.find((each) => each.toLowerCase() === name.toLowerCase());
    const subject = `column ${name} of ${to.name}`;
    const add = (message: string) =>
      findings.push({ name: `numbering:${to.name}.${name}`, message });
    if (column === undefined) {
      const remedy = 'give it a sequence, or let the application choose its values';
      add(`${subject} is numbered in the source, but not in the target; ${remedy}`);
    } else if (numbering.grant !== undefined) {
      const fact = `this role cannot read the source's sequence for ${subject}`;
      add(`${fact}, so the target may use a number again: ${numbering.grant}`);
    } else if (numbering.last !== undefined) used.set(column, numbering.last);
  }
  const sequences: SequencePosition[] = [];
  const stuck: StuckSequence[] = [];
  for (const [column, last] of await target.advanceSequences(to, used, isDryRun, signal)) {
    if (typeof last === 'bigint') sequences.push({ table: shape.name, column, last: `${last}` });
    else stuck.push({ ...last, column: `${to.name}.${column}` });
  }
  return { sequences, findings, stuck };
}

/** A migration may have added such a table since the list of tables was written. */
async function checkTables({
  all,
  signal,
  sink,
}: StreamAccess): Promise<readonly CutOverFinding[]> {
  if (all !== undefined || !(sink instanceof SqlSink)) return [];
  const remedy = 'add it to the option tables, and start the stream again';
  return (await sink.findLeftBehind(signal)).map(({ child, parent }) => ({
    name: `table:${child}`,
    message: `the source's table ${child} refers to ${parent}, but is not replicated; ${remedy}`,
  }));
}

async function checkDefinitions({
  signal,
  sink,
}: StreamAccess): Promise<readonly CutOverFinding[]> {
  return sink instanceof SqlSink ? sink.findGaps(signal) : [];
}

/** With a list of tables, the other schemas of the source may belong to other applications. */
function isMoving(
  { all }: StreamAccess,
  shapes: readonly TableShape[],
  { schema }: SchemaObject,
): boolean {
  if (all !== undefined || schema === undefined) return true;
  return shapes.some(({ fullName }) => fullName.replaceAll('"', '').includes(`${schema}.`));
}

function nameOf({ name, schema }: SchemaObject): string {
  return schema === undefined ? name : `${schema}.${name}`;
}

async function advanceFreeSequences(
  access: StreamAccess,
  shapes: readonly TableShape[],
  isDryRun: boolean,
): Promise<readonly CutOverFinding[]> {
  const { probes, signal } = access;
  const { source, target } = probes;
  if (target === undefined) return [];
  const advance = async (sequence: FreeSequence) => {
    if (sequence.grant !== undefined) return `this role cannot read it: ${sequence.grant}`;
    if (target.advanceFreeSequence === undefined) return NO_SUCH_SEQUENCE;
    return target.advanceFreeSequence(sequence, isDryRun, signal);
  };
  const findings: CutOverFinding[] = [];
  for (const sequence of (await source?.readFreeSequences?.(signal)) ?? []) {
    const obstacle = await advance(sequence).catch(reasonOfRefusal);
    const isForeign = obstacle === NO_SUCH_SEQUENCE || sequence.grant !== undefined;
    if (obstacle === undefined || (isForeign && !isMoving(access, shapes, sequence))) continue;
    const name = nameOf(sequence);
    const position = sequence.last === undefined ? '' : ` past ${sequence.last}`;
    const message = `the sequence ${name} cannot be moved${position}, because ${obstacle}`;
    findings.push({ name: `sequence:${name}`, message });
  }
  return findings;
}

/** A view from a dump of the schema cannot be read, and one from a migration has too few rows. */
async function checkViews(
  access: StreamAccess,
  shapes: readonly TableShape[],
): Promise<readonly CutOverFinding[]> {
  const { probes, signal } = access;
  if (probes.target === undefined) return [];
  const read = async (probe: DatabaseProbe | undefined) => {
    const views = (await probe?.readMaterializedViews?.(signal)) ?? [];
    return new Map(views.map((view) => [nameOf(view), view]));
  };
  const [inSource, inTarget] = [await read(probes.source), await read(probes.target)];
  const missing = [...inSource].filter(
    ([name, view]) => !inTarget.has(name) && isMoving(access, shapes, view),
  );
  const unfilled = [...inTarget].filter(([name, { content }]) => {
    const original = inSource.get(name)?.content;
    return content === 'none' ? original !== 'none' : content === 'empty' && original === 'rows';
  });
  const finding = (name: string, problem: string) => ({
    name: `view:${name}`,
    message: `the materialized view ${name} ${problem}`,
  });
  const stale: CutOverFinding[] = [];
  for (const [name, view] of inTarget) {
    if (view.content === 'none' || unfilled.some(([each]) => each === name)) continue;
    if (!inSource.has(name) && !isMoving(access, shapes, view)) continue;
    const count = await probes.target.countRows(view.findStale, signal).catch(reasonOfRefusal);
    if (count === 0) continue;
    const fact = count === 1 ? 'differs from its query' : `could not be checked (${count})`;
    const when = 'once the writers have stopped, or accept this and run after the cutover';
    const remedy = `run this ${when}: refresh materialized view ${view.sql}`;
    const message = `the target's materialized view ${name} ${fact}; ${remedy}`;
    stale.push({ name: `stale-view:${name}`, message });
  }
  return [
    ...missing.map(([name]) => finding(name, 'is missing in the target; create it')),
    ...unfilled.map(([name, { sql }]) =>
      finding(name, `has not been filled in the target: refresh materialized view ${sql}`),
    ),
    ...stale,
  ];
}

async function checkLargeObjects(
  { all, probes: { source, target }, signal }: StreamAccess,
  shapes: readonly TableShape[],
): Promise<readonly CutOverFinding[]> {
  const types = shapes.flatMap(({ columns }) => columns.map(({ type }) => type));
  if (all === undefined && !types.some((type) => /^(oid|.*\.lo)(\[\])?$/.test(type))) return [];
  const own = await source?.readLargeObjects?.(signal);
  if (own === undefined || own.rows === 0) return [];
  const copied = await target?.readLargeObjects?.(signal);
  if (copied?.rows === own.rows && copied.sum === own.sum) return [];
  const fact = `large objects are not replicated, and the source has ${own.rows}`;
  const remedy = 'copy them with pg_dump, or store them in a bytea column';
  return [{ name: 'large-objects', message: `${fact}; ${remedy}` }];
}

/**
 * A replica skips foreign keys, and the source may not have enforced the same ones. All are
 * checked, because the stream may have written as a replica at some earlier time.
 */
async function checkForeignKeys(
  { mappings, probes: { target }, signal }: StreamAccess,
  shapes: readonly TableShape[],
): Promise<readonly CutOverFinding[]> {
  if (target === undefined) return [];
  const tables = shapes.map((shape) => bothSides(shape, mappings)[1]);
  const findings: CutOverFinding[] = [];
  for (const { child, parent, query } of await target.readForeignKeys(tables, signal)) {
    const count = await target.countRows(query, signal).catch(reasonOfRefusal);
    if (count === 0) continue;
    const key = `the foreign key from ${child} to ${parent}`;
    const fact =
      typeof count === 'string'
        ? `${key} could not be checked in the target (${count})`
        : `${count} of the target's rows break ${key}`;
    const remedy = `to find such rows, run ${query.replace('select 1', 'select *')}`;
    findings.push({ name: `orphans:${child}:${parent}`, message: `${fact}; ${remedy}` });
  }
  return findings;
}

/** A refusal by the database becomes a finding. An abort or a lost connection ends the call. */
function reasonOfRefusal(error: unknown): string {
  const isRefusal = error instanceof CoxswainError && error.code === 'ERR_DATABASE';
  if (isRefusal && (!error.retryable || sqlStateOf(error.cause) !== undefined))
    return error.message;
  throw error;
}

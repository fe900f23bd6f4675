// `sync.cutOver`: makes sure that an application can move from the source to the target.

import type { RowKey, TableShape } from '../../contracts/index.ts';
import { CoxswainError, printable } from '../../errors.ts';
import { pause } from '../../host/index.ts';
import {
  BOOLEAN,
  FUNCTION,
  MAX_TIMER_MS,
  type Rules,
  TEXT,
  wholeNumber,
} from '../../lib/check-arguments.ts';
import { textStart } from '../../lib/clip.ts';
import { reasonOf } from '../../lib/error-helpers.ts';
import type { ChangeObserver } from '../pipeline/stream-session.ts';
import { SYNC_WAIT, type SyncWaitOptions } from '../pipeline/sync-requests.ts';
import { sourceErrorKind } from '../shared/source-errors.ts';
import { SqlSink } from '../sink/sql-sink.ts';
import {
  advanceSequences,
  type CutOverFinding,
  inspectTarget,
  type SequencePosition,
} from './carry-over.ts';
import { bothSides, type StreamAccess } from './stream-access.ts';
import { TableVerification, type VerifyOptions, type VerifyReport } from './verify.ts';

/** Options for `TableSync.cutOver`. */
export interface CutOverOptions extends SyncWaitOptions, Pick<VerifyOptions, 'onProgress'> {
  /** For how long at least no row of the source may change, in ms. Default 2000. */
  readonly quietMs?: number | undefined;
  /**
   * Runs the checks, changes nothing, and leaves the stream running. The application may write
   * meanwhile. Default false.
   */
  readonly dryRun?: boolean | undefined;
  /** The names of the findings that do not make the call reject. Default: none. */
  readonly accept?: readonly string[] | undefined;
  /** Has no effect, because every finding rejects. `false` is refused: use `accept`. */
  readonly strict?: true | undefined;
}

/** The result of `TableSync.cutOver`. */
export interface CutOverReport {
  /** How many rows were compared. All are equal. */
  readonly rows: number;
  /** After a dry run: where the sequences would stand. */
  readonly sequences: readonly SequencePosition[];
  /** The messages of the findings that the option `accept` names. */
  readonly warnings: readonly string[];
}

export const CUT_OVER_RULES: Rules = {
  ...SYNC_WAIT,
  quietMs: wholeNumber(0, MAX_TIMER_MS),
  dryRun: BOOLEAN,
  accept: {
    accepted: 'a list of the names of findings',
    accepts: (value) => Array.isArray(value) && value.every(TEXT.accepts),
  },
  strict: {
    accepted: 'left out, because every finding rejects unless the option accept names it',
    accepts: (value) => value === true,
  },
  onProgress: FUNCTION,
};

/** The polling interval while the source has to be quiet. */
const LOOK_MS = 100;

export async function cutOver(
  access: StreamAccess,
  options: CutOverOptions,
): Promise<CutOverReport> {
  const report = await confirm(access, options).catch((error: unknown) => {
    if (sourceErrorKind(error) !== 'read-only') throw error;
    throw refusal(reasonOf(error), false, error);
  });
  for (const warning of report.warnings) access.warn(`sync.cutOver: ${warning}`);
  return report;
}

async function confirm(access: StreamAccess, options: CutOverOptions): Promise<CutOverReport> {
  await refuseOmitted(access);
  await access.caughtUp();
  const shapes = await access.run(async (session, each) => {
    await session.retry(each);
    return session.shapes;
  });
  await refuseRejected(access);
  const check = options.dryRun === true ? checkRunning : checkQuiet;
  return finish(access, shapes, await check(access, shapes, options), options);
}

interface CheckedTarget {
  readonly rows: number;
  readonly findings: readonly CutOverFinding[];
}

async function checkRunning(
  access: StreamAccess,
  shapes: readonly TableShape[],
  { onProgress }: CutOverOptions,
): Promise<CheckedTarget> {
  const report = await new TableVerification(access, { onProgress }).run();
  await refuseRejected(access);
  refuseDifferences(report);
  return { rows: report.rows, findings: await inspectTarget(access, shapes) };
}

async function checkQuiet(
  access: StreamAccess,
  shapes: readonly TableShape[],
  { onProgress, quietMs = 2000 }: CutOverOptions,
): Promise<CheckedTarget> {
  const { clock, signal } = access;
  let written: string | undefined;
  // Changes that leave the target as it is do not count, such as those outside `where`.
  const watch: ChangeObserver = async (changes, session, each) => {
    written ??= changes.find(({ type }) => type === 'truncate')?.table;
    if (written !== undefined) return;
    const converted = session.converter.convert(changes);
    const different = await access.findDifferent(converted.changes, each);
    written = (different[0] ?? converted.refused[0])?.table;
  };
  const refuseWritten = () => {
    if (written !== undefined) throw stillWritten(`a row of ${written} has just changed`);
  };
  return access.observe(watch, async () => {
    const quietUntil = clock.now() + quietMs;
    await refuseOpenWrites(access, shapes);
    const report = await new TableVerification(access, {
      onProgress: (progress) => {
        refuseWritten();
        return onProgress?.(progress);
      },
    }).run();
    while (written === undefined && report.equal && clock.now() < quietUntil) {
      await pause(clock, Math.min(LOOK_MS, quietUntil - clock.now()), signal);
      await access.caughtUp();
    }
    refuseWritten();
    await refuseRejected(access);
    refuseDifferences(report);
    // No change record shows that these tables were written since their comparison.
    const tables = access.blindTables();
    if (tables.length > 0) refuseDifferences(await new TableVerification(access, { tables }).run());
    const findings = await inspectTarget(access, shapes);
    // In this order, a transaction is seen whether it commits before, between or after the two.
    await refuseOpenWrites(access, shapes);
    await access.caughtUp();
    refuseWritten();
    return { rows: report.rows, findings };
  });
}

/**
 * The sequences move between two batches, just before the stream ends. MariaDB and MySQL need an
 * `alter table` for that, after which a stream may take the table for a replaced one.
 */
async function finish(
  access: StreamAccess,
  shapes: readonly TableShape[],
  checked: CheckedTarget,
  { accept = [], dryRun = false }: CutOverOptions,
): Promise<CutOverReport> {
  const { clock, sink } = access;
  const judge = async (): Promise<CutOverReport> => {
    const { findings: more, sequences } = await advanceSequences(access, shapes, dryRun);
    const all = [...checked.findings, ...more];
    const findings = all.filter(({ name }) => !accept.includes(name));
    if (findings.length > 0) throw incomplete(findings);
    return { rows: checked.rows, sequences, warnings: all.map(({ message }) => message) };
  };
  const outcome = await access.run(async (session, signal) => {
    // A refusal is no failure of the stream.
    const [judged] = await Promise.allSettled([judge()]);
    if (judged.status === 'rejected' || dryRun || access.signal.aborted) return judged;
    await (sink instanceof SqlSink ? sink : session).recordCutOver(clock.wallMs(), signal);
    access.end();
    return judged;
  });
  if (outcome.status === 'rejected') throw outcome.reason;
  return outcome.value;
}

/**
 * The constructor of an error escapes line breaks, so the list is added afterwards. Each of its
 * lines begins with a dash or is indented, and so cannot pass for a line of a log.
 */
function incomplete(findings: readonly CutOverFinding[]): CoxswainError {
  const remedy = 'Correct each finding, or pass its name in the option accept';
  const error = refusal(`the target is not complete. ${remedy}.`, false, { findings });
  const items = findings.map(({ message, name }) => {
    const lines = message.split(/(?<=[:;])\n/).map(printable);
    return `\n- ${printable(name)}: ${lines.join('\n    ')}`;
  });
  const { message: start, stack } = error;
  error.message = start + items.join('');
  if (stack !== undefined) error.stack = stack.replace(start, () => error.message);
  return error;
}

function textOf({ key, table }: RowKey): string {
  return `${table} ${textStart(JSON.stringify(key), 200)}`;
}

function refusal(message: string, isRetryable: boolean, cause?: unknown): CoxswainError {
  const details = { retryable: isRetryable, ...(cause === undefined ? undefined : { cause }) };
  return new CoxswainError('ERR_CUT_OVER', `sync.cutOver: ${message}`, details);
}

function stillWritten(sign: string): CoxswainError {
  return refusal(`the source is still being written: ${sign}. Stop its writers first`, true);
}

/** An application that moves with `tables: 'all'` expects to find every table in the target. */
async function refuseOmitted({ all, run }: StreamAccess): Promise<void> {
  const omitted = all === undefined ? [] : await run((_, signal) => all.findOmitted(signal));
  if (omitted.length === 0) return;
  const fact = `the source has tables that are not replicated: ${omitted.join(', ')}`;
  const cause = 'They are new, or status().skipped has the reason';
  const remedy = 'start the stream again once they can be taken, or name them in the option except';
  throw refusal(`${fact}. ${cause}; ${remedy}`, false);
}

async function refuseRejected(access: StreamAccess): Promise<void> {
  const rows = await access.rejected();
  const [first] = rows;
  if (first === undefined) return;
  const example = `such as ${textOf(first)}: ${first.message}`;
  throw refusal(`rejected() lists ${rows.length} of the rows, ${example}`, false);
}

function refuseDifferences(report: VerifyReport): void {
  const rows = [...report.missing, ...report.mismatch, ...report.extra];
  const [first] = rows;
  if (first === undefined) return;
  const count = `${report.isTruncated ? 'over ' : ''}${rows.length}`;
  const remedy = 'verify({ repair: true }) writes them again';
  const message = `the target differs in ${count} of the rows, such as ${textOf(first)}; ${remedy}`;
  throw refusal(message, false, report);
}

async function refuseOpenWrites(
  { mappings, probes, run }: StreamAccess,
  shapes: readonly TableShape[],
): Promise<void> {
  const { source } = probes;
  // The application may continue to write the rows that are not replicated.
  const tables = shapes
    .map((shape) => bothSides(shape, mappings)[0])
    .filter(({ mapping }) => mapping?.where === undefined);
  if (source?.findOpenWrite !== undefined) {
    const sign = await run(async (_, signal) => source.findOpenWrite?.(tables, signal));
    if (sign !== undefined) throw stillWritten(sign);
    return;
  }
  for (const table of tables) {
    if (await run(async (_, signal) => source?.hasOpenWrites(table, signal))) {
      throw stillWritten(`a transaction that writes to ${table.name} is open`);
    }
  }
}

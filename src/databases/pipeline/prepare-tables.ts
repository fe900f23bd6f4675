// Finds out which tables can be replicated when a stream is opened. A table that cannot be read or
// written, usually after a migration, is suspended: its changes are skipped, so that the others can
// continue, and it is copied again once it has been corrected.
import type {
  ChangeSink,
  ChangeSource,
  SourceDescription,
  SuspendedTable,
} from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';

export interface PreparedTables {
  /** Without the suspended tables. */
  readonly description: SourceDescription;
  /** Parents come before their children. */
  readonly order: readonly string[];
  readonly suspended: readonly SuspendedTable[];
}

/** Rejects with ERR_SCHEMA if no table works, or if one does not and `isPartial` is false. */
export async function prepareTables(
  source: ChangeSource,
  sink: ChangeSink,
  isPartial: boolean,
  signal: AbortSignal,
): Promise<PreparedTables> {
  const whole = await source.describe(signal, { isPartial });
  const unreadable = whole.suspended ?? [];
  if (whole.tables.length === 0 && unreadable.length > 0) throw suspensionError(unreadable);
  try {
    return { description: whole, order: await sink.prepare(whole, signal), suspended: unreadable };
  } catch (error) {
    if (!isPartial || !isAboutSchema(error) || whole.tables.length < 2) throw error;
    const unwritable = await findUnwritable(sink, whole, signal);
    const tables = whole.tables.filter(({ name }) => !unwritable.some((it) => it.table === name));
    if (unwritable.length === 0 || tables.length === 0) throw error;
    const description = { ...whole, tables };
    const order = await sink.prepare(description, signal);
    return { description, order, suspended: [...unreadable, ...unwritable] };
  }
}

async function findUnwritable(
  sink: ChangeSink,
  description: SourceDescription,
  signal: AbortSignal,
): Promise<readonly SuspendedTable[]> {
  const found: SuspendedTable[] = [];
  for (const shape of description.tables) {
    try {
      await sink.prepare({ ...description, tables: [shape] }, signal);
    } catch (error) {
      if (!isAboutSchema(error)) throw error;
      found.push({ table: shape.name, reason: error.message });
    }
  }
  return found;
}

export function isAboutSchema(error: unknown): error is CoxswainError {
  return error instanceof CoxswainError && error.code === 'ERR_SCHEMA';
}

export function suspensionError(tables: readonly SuspendedTable[]): CoxswainError {
  return new CoxswainError('ERR_SCHEMA', tables.map(({ reason }) => reason).join('; '));
}

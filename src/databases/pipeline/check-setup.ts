// Checks both databases before `syncTables` resolves, and finds the name of the stream. A new
// stream is refused if one table is broken. A stream that has a cursor continues without that
// table.
import type { ChangeSink, ChangeSource, TableShape } from '../../contracts/index.ts';
import { type ConversionRules, checkConverters } from '../shared/converters.ts';
import { constantsSuffix, type TableMapping } from '../shared/table-options.ts';
import { type AcceptingOptions, raiseObjections } from './objections.ts';
import { isAboutSchema, type PreparedTables, prepareTables } from './prepare-tables.ts';

export interface Setup {
  readonly source: ChangeSource;
  readonly sink: ChangeSink;
  readonly tables: readonly TableMapping[];
  /** The option `name`. */
  readonly name: string | undefined;
  /** Whether the option `tables` is `'all'`. The default name then does not list them. */
  readonly isAll: boolean;
  readonly converters: ConversionRules;
  /** Whether copies delete rows. If not, nothing makes up for the deletes of a suspended table. */
  readonly isSwept: boolean;
  readonly accepting: AcceptingOptions;
}

export interface CheckedSetup {
  readonly stream: string;
  readonly prepared: PreparedTables;
  /** False if the sink has no `hasCursor`. */
  readonly hasCursor: boolean;
}

export async function checkSetup(setup: Setup, signal: AbortSignal): Promise<CheckedSetup> {
  const { accepting, sink } = setup;
  const { prepared, stream } = await prepareAll(setup, signal).catch((error: unknown) =>
    prepareExisting(setup, error, signal),
  );
  const hasCursor = await sink.hasCursor?.(stream, signal);
  if (hasCursor !== undefined) raiseObjections(prepared.description, sink, accepting);
  return { stream, prepared, hasCursor: hasCursor ?? false };
}

type PreparedStream = Pick<CheckedSetup, 'stream' | 'prepared'>;

async function prepareAll(setup: Setup, signal: AbortSignal): Promise<PreparedStream> {
  const { converters, name, sink, source } = setup;
  const description = await source.describe(signal);
  checkConverters(converters, description.tables);
  const order = await sink.prepare(description, signal);
  const stream = name ?? defaultName(description.database, description.tables, setup);
  return { stream, prepared: { description, order, suspended: [] } };
}

/** Throws `refusal` again, unless the stream has a cursor and its broken tables can wait. */
async function prepareExisting(
  setup: Setup,
  refusal: unknown,
  signal: AbortSignal,
): Promise<PreparedStream> {
  const { isSwept, name, sink, source } = setup;
  if (!isAboutSchema(refusal) || !isSwept || sink.hasCursor === undefined) throw refusal;
  try {
    const stream = name ?? (await guessName(setup, signal));
    if (stream === undefined || !(await sink.hasCursor(stream, signal))) throw refusal;
    return { stream, prepared: await prepareTables(source, sink, true, signal) };
  } catch {
    // The first error has the remedy, whatever else has failed since.
    throw refusal;
  }
}

/** Returns undefined if the source cannot name a table that it has suspended. */
async function guessName(setup: Setup, signal: AbortSignal): Promise<string | undefined> {
  const { source } = setup;
  const description = await source.describe(signal, { isPartial: true });
  const named: NamedTable[] = [...description.tables];
  for (const { table } of description.suspended ?? []) {
    const fullName = await source.guessFullName?.(table, signal);
    if (fullName === undefined) return undefined;
    named.push({ name: table, fullName });
  }
  return defaultName(description.database, named, setup);
}

type NamedTable = Pick<TableShape, 'name' | 'fullName'>;

/** The name is the same on every member, and differs for another list of tables. */
function defaultName(
  database: string,
  tables: readonly NamedTable[],
  { isAll, tables: mappings }: Setup,
): string {
  const constants = constantsSuffix(mappings[0]);
  if (isAll) return `${database}: all tables${constants}`;
  const names = tables.map(({ fullName, name }) => {
    const target = mappings.find((mapping) => mapping.name === name)?.target ?? name;
    return target === name ? fullName : `${fullName} to ${target}`;
  });
  return `${database}: ${names.sort().join(', ')}${constants}`;
}

// Gives the tables that `createTables` has made the defaults, indexes and foreign keys of their
// sources. That happens after the first copy, which is faster without them. `cutOver` asks for the
// gaps that are left, and for those of all other tables.
import type { Logger } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { sqlStateOf } from '../shared/database-error.ts';
import { caseGap } from './case-gap.ts';
import { findGaps } from './design-gaps.ts';
import type { SinkDialect } from './dialect.ts';
import type { IntrospectedSource, Introspection } from './introspect.ts';
import type { SourceInspector, SourceTable, StoredColumn, TargetTable } from './schema.ts';
import { NO_DESIGN, type TableDesign } from './table-design.ts';
import type { DesignFacts, DesignGap } from './table-pair.ts';
import { wait } from './work.ts';

export interface CreatedTablesOptions {
  readonly source?: SourceInspector | undefined;
  /** See `DesignFacts`. */
  readonly keepsRows: boolean;
  readonly logger: Logger;
}

const MAX_TRIES = 3;

export class CreatedTables<Column extends StoredColumn> {
  readonly #dialect: SinkDialect<Column>;
  readonly #options: CreatedTablesOptions;
  /** The statements that have failed. They are not tried again. */
  readonly #failures = new Set<string>();
  readonly #tries = new Map<string, number>();

  constructor(dialect: SinkDialect<Column>, options: CreatedTablesOptions) {
    this.#dialect = dialect;
    this.#options = options;
  }

  async #readSources(
    tables: readonly SourceTable[],
    signal: AbortSignal,
  ): Promise<readonly TableDesign[]> {
    const ids = tables.map(({ native }) => native?.id ?? '');
    return ids.length === 0 ? [] : ((await this.#options.source?.readDesigns(ids, signal)) ?? []);
  }

  /** A source that is no SQL database has no design to compare. */
  #factsOf({ catalog }: IntrospectedSource, pairs: DesignFacts['pairs']): DesignFacts {
    const { syntax } = this.#dialect;
    const { keepsRows } = this.#options;
    if (catalog === undefined)
      return { syntax, sourceDialect: syntax.dialect, pairs: [], keepsRows };
    return { syntax, sourceDialect: catalog.dialect, pairs, keepsRows };
  }

  /** Adds the mark, and the clauses that the target can take only in `create table`. */
  async prepare(source: IntrospectedSource, signal: AbortSignal): Promise<readonly SourceTable[]> {
    const { syntax } = this.#dialect;
    const designs = syntax.canAlter ? [] : await this.#readSources(source.tables, signal);
    const pairs = source.tables.map((from, at) => {
      const { target: id } = from.mapping;
      const columns = from.columns.map(({ target: name, type }) => ({
        name,
        type,
        default: undefined,
        generated: undefined,
      }));
      const target = { ...NO_DESIGN, isCreated: true, columns };
      return { from, id, sql: syntax.quote(id), source: designs[at] ?? NO_DESIGN, target };
    });
    const gaps = findGaps(this.#factsOf(source, pairs)).filter(([, gap]) => gap.isCertain);
    return pairs.map((pair) => ({
      ...pair.from,
      clauses: gaps.flatMap(([each, { clause }]) => (each === pair && clause) || []),
    }));
  }

  /** The gaps of those of these tables that were created. */
  async readGaps(
    schema: Introspection<Column>,
    wanted: readonly TargetTable<Column>[],
    signal: AbortSignal,
  ): Promise<readonly DesignGap[]> {
    const facts = await this.#readFacts(schema, wanted, ({ isCreated }) => isCreated, signal);
    return findGaps(facts).map(([, gap]) => gap);
  }

  /** The gaps of all tables, whoever has made them. */
  async readAllGaps(
    schema: Introspection<Column>,
    signal: AbortSignal,
  ): Promise<readonly DesignGap[]> {
    const facts = await this.#readFacts(schema, schema.tables, () => true, signal);
    return [...findGaps(facts).map(([, gap]) => gap), caseGap(facts) ?? []].flat();
  }

  /** All other tables are there without a design, because foreign keys may lead to them. */
  async #readFacts(
    schema: Introspection<Column>,
    wanted: readonly TargetTable<Column>[],
    isCompared: (target: TableDesign) => boolean,
    signal: AbortSignal,
  ): Promise<DesignFacts> {
    const targets = await this.#dialect.transact('read', signal, function* ({ catalog }) {
      const designs = new Map<TargetTable<Column>, TableDesign>();
      for (const table of wanted)
        designs.set(table, yield* wait(catalog.readDesign(table.stored.id)));
      return designs;
    });
    const compared = wanted.filter((table) => isCompared(targets.get(table) ?? NO_DESIGN));
    const sources = await this.#readSources(
      compared.map(({ from }) => from),
      signal,
    );
    const pairs = schema.tables.map((table) => ({
      from: table.from,
      id: table.stored.id,
      sql: table.sql,
      source: sources[compared.indexOf(table)] ?? NO_DESIGN,
      target: targets.get(table) ?? NO_DESIGN,
    }));
    return this.#factsOf(schema.source, pairs);
  }

  /**
   * Says what is missing, and ends with the statement that adds it. Why that statement once failed
   * is only logged, because the reason may be gone by now.
   */
  explain({ clause, problem, statement }: DesignGap): string {
    const after = (sql: string) => `:${sql.includes('\n') ? '\n' : ' '}${sql}`;
    if (statement !== undefined) return problem + after(statement);
    return clause ? `${problem}; create the table again with${after(clause.sql)}` : problem;
  }

  /** Closes the gaps that are certain, and returns true if there were any. */
  async close(
    gaps: readonly DesignGap[],
    onStatement: () => void,
    signal: AbortSignal,
  ): Promise<boolean> {
    let hasRun = false;
    const dialect = this.#dialect;
    const { logger } = this.#options;
    for (const gap of gaps) {
      const { isCertain, statement } = gap;
      if (!isCertain || statement === undefined || this.#failures.has(statement)) continue;
      hasRun = true;
      onStatement();
      logger.info({}, `${dialect.label}: createTables runs ${statement}`);
      try {
        // Otherwise MariaDB and MySQL would rebuild the table for each foreign key.
        const access = dialect.syntax.dialect === 'mysql' ? 'replica' : 'origin';
        await dialect.transact(access, signal, ({ catalog }) => wait(catalog.execute(statement)));
      } catch (error) {
        const reason = signal.aborted ? signal.reason : error;
        if (!(reason instanceof CoxswainError)) throw error;
        if (!this.#isHopeless(statement, reason, signal.aborted)) throw error;
        this.#failures.add(statement);
        logger.warn({}, `${dialect.label}: ${gap.problem} (${reason.message}): ${statement}`);
        signal.throwIfAborted();
      }
    }
    return hasRun;
  }

  #isHopeless(statement: string, error: CoxswainError, isAborted: boolean): boolean {
    // A statement that takes longer than the stream waits would do so each time.
    if (isAborted) return error.code === 'ERR_TIMEOUT';
    if (!error.retryable || this.#dialect.blame(error.cause) !== undefined) return true;
    // Without an SQLSTATE, the connection was lost. Others may be for a lock, or for good.
    if (sqlStateOf(error.cause) === undefined) return false;
    const tries = (this.#tries.get(statement) ?? 0) + 1;
    this.#tries.set(statement, tries);
    return tries >= MAX_TRIES;
  }
}

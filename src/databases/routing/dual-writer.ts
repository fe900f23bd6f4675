// Dual writes for the migration from one database to another. Writing to both directly would leave
// them different whenever the second write fails. So each write is one transaction on the primary,
// and table replication carries it to the secondary, however long that one is down.
import { isDeepStrictEqual } from 'node:util';
import type { Clock } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { HostMistakes, silentLogger, systemClock } from '../../host/index.ts';
import {
  CLOCK,
  checkArgument,
  checkOptions,
  FUNCTION,
  oneOf,
  type Rule,
  type Rules,
  wholeNumber,
  withMethods,
} from '../../lib/check-arguments.ts';
import { asError, reasonOf } from '../../lib/error-helpers.ts';
import type { TableSync } from '../pipeline/table-sync.ts';
import type { PgClient } from '../postgres/from-pg.ts';
import type { HostPool, HostWork } from './host-transaction.ts';
import { ServerLink } from './server-link.ts';

/** Options for `DualWriter`. */
export interface DualWriterOptions<Client extends PgClient> {
  /** The `pg.Pool` of the database that is the source of truth. */
  readonly primary: HostPool<Client>;
  /** The `pg.Pool` of the database that `sync` writes to. Needed for `shadow`. */
  readonly secondary?: HostPool<Client> | undefined;
  /** The replication from the primary to the secondary, as `syncTables` returns it. */
  readonly sync: Pick<TableSync, 'caughtUp'>;
  /**
   * - `async`: `write` does not wait for the secondary.
   * - `strict`: `write` waits for it. This process must be the one that runs `sync`.
   * - `shadow`: as `async`; `read` also queries the secondary afterwards, and compares.
   *
   * Default `async`.
   */
  readonly mode?: 'async' | 'strict' | 'shadow' | undefined;
  /** How long to wait for the secondary, in ms. Default 5000. */
  readonly timeoutMs?: number | undefined;
  /** Called for each shadow read whose result differs on the secondary. */
  readonly onDifference?: ((difference: ReadDifference) => void) | undefined;
  /** Default: the system's. */
  readonly clock?: Clock | undefined;
}

/** The result of `DualWriter.write`. */
export interface DualWrite<T> {
  readonly value: T;
  /**
   * Whether the secondary has this write and all earlier ones. If false, the write is still
   * committed, and arrives later. Undefined if the mode does not wait for the secondary.
   */
  readonly isCopied: boolean | undefined;
}

/** A shadow read whose result differs between the two databases. */
export interface ReadDifference {
  /** The primary's result, which the caller received. */
  readonly primary: unknown;
  readonly secondary: unknown;
  /** The error of the secondary, if the read failed there. */
  readonly error: Error | undefined;
}

/** The number of shadow reads with each outcome. */
export interface ShadowReads {
  readonly equal: number;
  readonly different: number;
  /**
   * The rows changed meanwhile, the secondary lagged too much, or 1000 other reads were waiting.
   */
  readonly undecided: number;
}

const POOL = withMethods('connect', 'on', 'listenerCount');
const SYNC = withMethods('caughtUp');
const RULES: Rules = {
  primary: POOL,
  secondary: POOL,
  sync: SYNC,
  mode: oneOf('async', 'strict', 'shadow'),
  timeoutMs: wholeNumber(0),
  onDifference: FUNCTION,
  clock: CLOCK,
};
const ANSWER_MS = 5000;
const ATTEMPTS = 3;
/** Each comparison keeps a result in memory for as long as a slow secondary takes. */
const MAX_COMPARISONS = 1000;

type ReadOutcome = { readonly value: unknown } | { readonly error: Error };
type ShadowVerdict = keyof ShadowReads;

/**
 * Writes to a primary database while `syncTables` carries each write to a secondary, and can
 * compare reads on both. Use it while the secondary is prepared to replace the primary.
 *
 * ```js
 * const writer = new DualWriter({ primary, secondary, sync, mode: 'shadow' });
 * await writer.write((client) => client.query('insert into orders (id) values (7)'));
 * ```
 */
export class DualWriter<Client extends PgClient> {
  readonly #options: DualWriterOptions<Client>;
  readonly #primary: ServerLink<Client>;
  readonly #secondary: ServerLink<Client> | undefined;
  readonly #mistakes = new HostMistakes(silentLogger);
  readonly #comparisons = new Set<Promise<void>>();
  #reads: ShadowReads = { equal: 0, different: 0, undecided: 0 };

  constructor(options: DualWriterOptions<Client>) {
    checkOptions('new DualWriter', options, RULES);
    const { clock = systemClock, mode, primary, secondary, sync } = options;
    const required: readonly (readonly [string, unknown, Rule])[] = [
      ['primary', primary, POOL],
      ['sync', sync, SYNC],
      ...(mode === 'shadow' ? [['secondary', secondary, POOL] as const] : []),
    ];
    for (const [name, value, rule] of required) {
      checkArgument(`new DualWriter: ${name}`, value, rule);
    }
    this.#options = options;
    this.#primary = new ServerLink(primary, clock, ANSWER_MS);
    this.#secondary = secondary && new ServerLink(secondary, clock, ANSWER_MS);
  }

  /**
   * Runs `work` in a transaction on the primary, once, and commits it. If `work` rejects, nothing
   * is written, and its error is passed on. An error of the secondary never fails a write.
   */
  async write<T>(work: HostWork<Client, T>): Promise<DualWrite<T>> {
    checkArgument('write: work', work, FUNCTION);
    const client = await this.#primary.beginWriting().catch(refuse);
    if (client === undefined) return refuse(`${this.#primary.label}: it is read-only`);
    const { value } = await this.#primary.commit(client, work);
    const isCopied = this.#options.mode === 'strict' ? await this.#isCopied() : undefined;
    return { value, isCopied };
  }

  #isCopied(): Promise<boolean> {
    const { sync, timeoutMs = 5000 } = this.#options;
    return sync.caughtUp({ timeoutMs }).then(
      () => true,
      () => false,
    );
  }

  /**
   * Runs `work` in a read-only transaction on the primary, and returns its result. With `shadow`,
   * `work` is called again afterwards, for both databases.
   */
  async read<T>(work: HostWork<Client, T>): Promise<T> {
    checkArgument('read: work', work, FUNCTION);
    const outcome = await readFrom(this.#primary, work);
    if ('error' in outcome) throw outcome.error;
    const secondary = this.#secondary;
    if (this.#options.mode === 'shadow' && secondary !== undefined) {
      this.#beginComparison(secondary, work, outcome);
    }
    return outcome.value as T;
  }

  #beginComparison(
    secondary: ServerLink<Client>,
    work: HostWork<Client, unknown>,
    outcome: ReadOutcome,
  ): void {
    const count = (verdict: ShadowVerdict) => {
      this.#reads = { ...this.#reads, [verdict]: this.#reads[verdict] + 1 };
    };
    if (this.#comparisons.size >= MAX_COMPARISONS) {
      count('undecided');
      return;
    }
    const comparison = this.#compare(secondary, work, outcome).then((verdict) => {
      count(verdict);
      this.#comparisons.delete(comparison);
    });
    this.#comparisons.add(comparison);
  }

  async #compare(
    secondary: ServerLink<Client>,
    work: HostWork<Client, unknown>,
    first: ReadOutcome,
  ): Promise<ShadowVerdict> {
    let before = first;
    for (let attempts = 0; attempts < ATTEMPTS; attempts++) {
      if (!(await this.#isCopied())) return 'undecided';
      const shadow = await readFrom(secondary, work);
      if (isSame(shadow, before)) return 'equal';
      const after = await readFrom(this.#primary, work);
      if (isSame(shadow, after)) return 'equal';
      // The secondary is only expected to agree if the rows have not changed meanwhile.
      if (isSame(before, after)) {
        this.#report(before, shadow);
        return 'different';
      }
      before = after;
    }
    return 'undecided';
  }

  #report(primary: ReadOutcome, secondary: ReadOutcome): void {
    try {
      this.#options.onDifference?.({
        primary: 'value' in primary ? primary.value : undefined,
        secondary: 'value' in secondary ? secondary.value : undefined,
        error: 'error' in secondary ? secondary.error : undefined,
      });
    } catch (error) {
      this.#mistakes.tell('onDifference of a DualWriter threw', error);
    }
  }

  /** Waits for the comparisons under way, and returns the number of reads with each outcome. */
  async shadowReads(): Promise<ShadowReads> {
    await Promise.all(this.#comparisons);
    return this.#reads;
  }
}

async function readFrom<Client extends PgClient, T>(
  server: ServerLink<Client>,
  work: HostWork<Client, T>,
): Promise<ReadOutcome> {
  try {
    const { client } = await server.beginReading(true).catch(refuse);
    try {
      return { value: await work(client) };
    } finally {
      await server.undo(client);
    }
  } catch (error) {
    return { error: asError(error) };
  }
}

/**
 * Compares rows only: a result also describes its columns, by oids that differ between databases.
 */
function isSame(one: ReadOutcome, other: ReadOutcome): boolean {
  if ('error' in one || 'error' in other) return false;
  return isDeepStrictEqual(rowsOf(one.value), rowsOf(other.value));
}

function rowsOf(value: unknown): unknown {
  const rows: unknown = typeof value === 'object' && value !== null && Reflect.get(value, 'rows');
  return Array.isArray(rows) ? rows : value;
}

function refuse(reason: unknown): never {
  const message = typeof reason === 'string' ? reason : reasonOf(reason);
  throw new CoxswainError('ERR_DATABASE', message, { outcome: 'not-applied', retryable: true });
}

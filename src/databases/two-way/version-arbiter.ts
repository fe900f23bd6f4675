// Chooses the incoming rows that win against those of the target, and stores their versions.
//
// The application writes the same rows meanwhile, and each of its writes locks the version of its
// row. So the winners are chosen twice: first without locks, which spares the application the rows
// that only come back as an echo, and then with their versions locked until the commit.
import type { Row } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import type { PostgresColumn } from '../postgres/target/postgres-schema.ts';
import type { SqlConnection } from '../shared/sql-database.ts';
import { SCHEMA } from '../shared/sql-text.ts';
import type { ConflictArbiter, RowWriter, TableStep } from '../sink/dialect.ts';
import { compareVersions, type RowState, wins } from './row-version.ts';
import { hashKey, keyClauses, readRowStates, VERSIONS } from './version-table.ts';
import { IS_APPLYING } from './version-triggers.ts';
import type { VersionedChange } from './versioned-source.ts';

type VersionedStep = TableStep<PostgresColumn>;

/** A batch gives way long before the server would end a deadlock by aborting the application. */
const BEGIN_APPLYING = `set local lock_timeout = '100ms'; set local ${IS_APPLYING} = 'yes'`;

/** It serves one transaction. */
export class VersionArbiter implements ConflictArbiter<PostgresColumn> {
  readonly #connection: SqlConnection;
  readonly #writer: RowWriter<PostgresColumn>;
  readonly #isFromPrimary: boolean;
  readonly #incoming = new Map<Row, RowState | undefined>();

  constructor(
    connection: SqlConnection,
    writer: RowWriter<PostgresColumn>,
    isFromPrimary: boolean,
  ) {
    this.#connection = connection;
    this.#writer = writer;
    this.#isFromPrimary = isFromPrimary;
  }

  async choose(
    steps: readonly VersionedStep[],
    changes: readonly VersionedChange[],
  ): Promise<readonly VersionedStep[]> {
    for (const change of changes) {
      if (change.type === 'truncate') continue;
      this.#incoming.set(change.type === 'put' ? change.row : change.key, change.state);
    }
    if (steps.length > 0) await this.#connection.query(BEGIN_APPLYING);
    const chosen: VersionedStep[] = [];
    for (const step of steps) {
      const candidates = await this.#findCandidates(step);
      if (candidates.rows.length > 0) chosen.push(await this.#lockWinners(candidates));
    }
    return chosen;
  }

  #stateOf(row: Row): RowState {
    const state = this.#incoming.get(row);
    if (state !== undefined) return state;
    throw new CoxswainError('ERR_INVARIANT', 'a row of a two-way table has come without a version');
  }

  async #findCandidates(step: VersionedStep): Promise<VersionedStep> {
    const different = new Set(await this.#writer.findDifferent(step));
    const states = await readRowStates(this.#connection, step.table, step.rows);
    const rows: Row[] = [];
    const losers: Row[] = [];
    for (const [at, row] of step.rows.entries()) {
      const incoming = this.#stateOf(row);
      const local = states[at];
      if (local === undefined) continue;
      if (!different.has(row) && compareVersions(incoming, local) <= 0) continue;
      (wins(incoming, local, this.#isFromPrimary) ? rows : losers).push(row);
    }
    await this.#sendBack({ ...step, rows: losers });
    return { ...step, rows };
  }

  /**
   * Records the keys as changed, so that the opposite stream sends the rows that have won. It has
   * no other reason to do so if the source has lost them, as by a restore or a dropped partition.
   */
  async #sendBack({ rows, table }: VersionedStep): Promise<void> {
    if (rows.length === 0) return;
    const { from, key, tab, values } = keyClauses(table, rows);
    const text = `insert into ${SCHEMA}.change (tab, key) select ${tab}, ${key} from ${from}`;
    await this.#connection.query(text, values);
  }

  /** It locks a row before its version, as a write of the application does. */
  async #lockWinners(step: VersionedStep): Promise<VersionedStep> {
    const { rows, table } = step;
    const { from, key, row: own, tab, values, version } = keyClauses(table, rows);
    const lock = (query: string) =>
      `select count(*) from ${from}, lateral (${query} for no key update) locked`;
    const statements = [
      lock(own),
      `insert into ${VERSIONS} (tab, key_hash) select ${tab}, ${hashKey(key)} from ${from}
        on conflict do nothing`,
      lock(version),
    ];
    for (const text of statements) await this.#connection.query(text, values);
    const states = await readRowStates(this.#connection, table, rows);
    const isWinner = (row: Row, local: RowState | undefined) =>
      local !== undefined && wins(this.#stateOf(row), local, this.#isFromPrimary);
    return { ...step, rows: rows.filter((row, at) => isWinner(row, states[at])) };
  }

  async record(steps: readonly VersionedStep[], refused: ReadonlySet<Row>): Promise<void> {
    for (const { rows: all, table } of steps) {
      const rows = all.filter((row) => !refused.has(row));
      const numbers = (['major', 'minor'] as const).map((part) =>
        rows.map((row) => String(this.#stateOf(row)[part])),
      );
      const { from, key, tab, values } = keyClauses(table, rows, numbers);
      const { length } = table.key;
      const text = `insert into ${VERSIONS} (tab, key_hash, major, minor)
        select ${tab}, ${hashKey(key)}, x.c${length}::bigint, x.c${length + 1}::bigint from ${from}
        on conflict (tab, key_hash) do update set major = excluded.major, minor = excluded.minor`;
      await this.#connection.query(text, values);
    }
  }
}

// Writes the incoming rows that win against those of the target, and stores their versions.
//
// The application writes the same rows meanwhile, and each of its writes locks the version of its
// row. So the winners are chosen twice: first without locks, which spares the application the rows
// that only come back as an echo, and then with their versions locked until the commit.
import type { Row } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import type { PostgresColumn } from '../postgres/target/postgres-schema.ts';
import { usualText } from '../postgres/usual-text.ts';
import type { SqlConnection } from '../shared/sql-database.ts';
import { list, quoteName, quoteText, SCHEMA } from '../shared/sql-text.ts';
import type {
  ArbitratedBatch,
  ConflictArbiter,
  RowRefusal,
  RowWriter,
  TableStep,
  WriteFault,
} from '../sink/dialect.ts';
import { writeKeepingReferences } from './keep-references.ts';
import type { Parents } from './references.ts';
import {
  compareVersions,
  hasReuse,
  type JudgingRules,
  judge,
  mergeStates,
  newOrigin,
  type RowState,
  takenFromLoser,
  timeAfter,
} from './row-version.ts';
import {
  hashKey,
  keyClauses,
  readRowStates,
  reuseColumn,
  VERSIONS,
  type VersionedTable,
  widthOf,
} from './version-table.ts';
import { IS_APPLYING } from './version-triggers.ts';
import type { VersionedChange } from './versioned-source.ts';

type VersionedStep = TableStep<PostgresColumn>;
type VersionedRefusal = RowRefusal<PostgresColumn>;

/** A batch gives way long before the server would end a deadlock by aborting the application. */
const BEGIN_APPLYING = `set local lock_timeout = '100ms'; set local ${IS_APPLYING} = 'yes'`;

const COLLISION: WriteFault = {
  kind: 'value',
  code: 'ERR_KEY_COLLISION',
  message:
    'the databases have used this key independently, and may mean different rows; ' +
    'give one row another key, delete it, or make both equal',
};

/** It serves one transaction. */
export class VersionArbiter implements ConflictArbiter<PostgresColumn> {
  readonly #connection: SqlConnection;
  readonly #writer: RowWriter<PostgresColumn>;
  readonly #rules: JudgingRules;
  readonly #incoming = new Map<Row, RowState | undefined>();
  readonly #parents = new Map<Row, Parents | undefined>();
  /** The rows that differed from the target's at the first look. */
  readonly #different = new Set<Row>();
  /** The state that each row gets once it is written. */
  readonly #outcomes = new Map<Row, RowState>();
  readonly #collisions: VersionedRefusal[] = [];

  constructor(connection: SqlConnection, writer: RowWriter<PostgresColumn>, rules: JudgingRules) {
    this.#connection = connection;
    this.#writer = writer;
    this.#rules = rules;
  }

  async write(batch: ArbitratedBatch<PostgresColumn>): Promise<readonly VersionedRefusal[]> {
    const changes: readonly VersionedChange[] = batch.changes;
    for (const change of changes) {
      if (change.type === 'truncate') continue;
      this.#incoming.set(change.type === 'put' ? change.row : change.key, change.state);
      if (change.type === 'put') this.#parents.set(change.row, change.parents);
    }
    if (batch.steps.length > 0) await this.#connection.query(BEGIN_APPLYING);
    const steps: VersionedStep[] = [];
    for (const step of batch.steps) {
      const candidates = await this.#findCandidates(step);
      if (candidates.rows.length > 0) steps.push(await this.#lockWinners(candidates));
    }
    const refusals = await writeKeepingReferences(this.#connection, {
      ...batch,
      steps,
      record: async (step) => {
        await this.#record(step);
        // The source lacks the values that a mixed row has kept.
        const mixed = step.rows.filter((row) => !this.#incoming.has(row));
        await this.#sendBack({ ...step, rows: mixed });
      },
      parentsOf: this.#rules.resolvesCollisions ? undefined : (row) => this.#parents.get(row),
    });
    return refusals.concat(this.#collisions);
  }

  /** The incoming state, with the target's names. It decides no column that the source lacks. */
  #stateOf(row: Row, { columns, stored }: VersionedStep['table']): RowState {
    const state = this.#incoming.get(row);
    if (state === undefined) {
      throw new CoxswainError('ERR_INVARIANT', 'a two-way row has come without a version');
    }
    const { undecided: sent } = state;
    if (sent.length === 0 && columns.length === stored.columns.length) return state;
    const decided = columns.flatMap(({ name, source }) => (sent.includes(source) ? [] : name));
    const rest = stored.columns.filter((it) => !it.isGenerated && !decided.includes(it.name));
    return { ...state, undecided: rest.map(({ name }) => name) };
  }

  async #findCandidates(step: VersionedStep): Promise<VersionedStep> {
    const { table, type } = step;
    for (const row of await this.#writer.findDifferent(step)) this.#different.add(row);
    const states = await readRowStates(this.#connection, table, step.rows);
    const names = table.columns.map(({ name }) => name);
    const [rows, losers, shared, strangers]: [Row[], Row[], Row[], Row[]] = [[], [], [], []];
    const [compared, replaced]: [Row[], Row[]] = [[], []];
    const isCompared = ({ undecided }: RowState) =>
      undecided.length > 0 && undecided.every((name) => names.includes(name));
    for (const [at, row] of step.rows.entries()) {
      const incoming = this.#stateOf(row, table);
      const local = states[at];
      if (local === undefined) continue;
      const isDifferent = this.#different.has(row);
      if (!isDifferent && compareVersions(incoming, local) <= 0) {
        const isKnown = local.isRecorded && [0n, incoming.origin].includes(local.origin);
        if (type === 'put' && !isKnown) shared.push(row);
        if (type === 'put' && isCompared(local)) compared.push(row);
        continue;
      }
      const verdict = judge(incoming, local, isDifferent, this.#rules);
      if (verdict === 'collision') {
        this.#collisions.push({ table, type, row, fault: COLLISION });
        if (type === 'put' && local.isPresent && !local.isRecorded) strangers.push(row);
        if (hasReuse(incoming, local) && !hasReuse(local, incoming)) replaced.push(row);
      } else if (verdict === 'take' || takenFromLoser(local, incoming, names).length > 0) {
        rows.push(row);
      } else losers.push(row);
    }
    const isPrimary = !this.#rules.isFromPrimary;
    const [own, reuse] = [newOrigin(isPrimary), reuseColumn(isPrimary)];
    const width = widthOf(quoteText(table.sql));
    await this.#amend(table, shared, '0', 'origin = 0');
    await this.#amend(table, compared, '0', `width = ${width}, undecided = null`);
    await this.#amend(table, strangers, own, `origin = coalesce(v.origin, ${own})`);
    // Otherwise the next write or delete of the other row would remove this one.
    await this.#amend(table, replaced, own, `${reuse} = ${timeAfter(`v.${reuse}`)}`);
    await this.#sendBack({ ...step, rows: losers });
    return { ...step, rows };
  }

  /** A key without a version gets `origin`. For one with the version `v`, `set` is run. */
  async #amend(table: VersionedTable, rows: Row[], origin: string, set: string): Promise<void> {
    if (rows.length === 0) return;
    const { from, key, tab, values } = keyClauses(table, rows);
    const text = `insert into ${VERSIONS} as v (tab, key_hash, origin)
      select ${tab}, ${hashKey(key)}, ${origin} from ${from}
      on conflict (tab, key_hash) do update set ${set}`;
    await this.#connection.query(text, values);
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
  async #lock({ rows, table }: VersionedStep): Promise<readonly RowState[]> {
    const { from, key, row: own, tab, values, version } = keyClauses(table, rows);
    const lock = (query: string) =>
      `select count(*) from ${from}, lateral (${query} for no key update) locked`;
    const statements = [
      lock(own),
      `insert into ${VERSIONS} (tab, key_hash, origin)
        select ${tab}, ${hashKey(key)}, null from ${from} on conflict do nothing`,
      lock(version),
    ];
    for (const text of statements) await this.#connection.query(text, values);
    return readRowStates(this.#connection, table, rows);
  }

  async #lockWinners(step: VersionedStep): Promise<VersionedStep> {
    const { table, type } = step;
    const states = await this.#lock(step);
    const names = table.columns.map(({ name }) => name);
    const rows: Row[] = [];
    const mixed = new Map<Row, readonly string[]>();
    for (const [at, row] of step.rows.entries()) {
      const incoming = this.#stateOf(row, table);
      const local = states[at];
      if (local === undefined) continue;
      const isDifferent = this.#different.has(row) || local.isPresent !== incoming.isPresent;
      const verdict = judge(incoming, local, isDifferent, this.#rules);
      if (verdict === 'collision') {
        this.#collisions.push({ table, type, row, fault: COLLISION });
        continue;
      }
      const [winner, loser] = verdict === 'take' ? [incoming, local] : [local, incoming];
      const taken = isDifferent ? takenFromLoser(winner, loser, names) : [];
      if (verdict === 'keep' && taken.length === 0) continue;
      this.#outcomes.set(row, mergeStates(winner, loser));
      const kept = verdict === 'take' ? taken : names.filter((name) => !taken.includes(name));
      if (taken.length > 0) mixed.set(row, kept);
      else rows.push(row);
    }
    return { ...step, rows: rows.concat(await this.#mix(step, mixed)) };
  }

  /** Returns each row with the target's values in its listed columns. */
  async #mix(step: VersionedStep, kept: ReadonlyMap<Row, readonly string[]>): Promise<Row[]> {
    if (kept.size === 0) return [];
    const { columns, sql } = step.table;
    const rows = [...kept.keys()];
    const { from, isRow, values } = keyClauses(step.table, rows);
    const texts = list(columns, ({ name, type }) => usualText(type, `t.${quoteName(name)}`));
    const text = `select own.* from ${from},
      lateral (select ${texts} from ${sql} t where ${isRow} offset 0) own order by x.n`;
    const stored = (await this.#connection.query(text, values)).rows;
    return rows.map((row, n) => {
      const own = columns.flatMap(({ from, name, source }, at) =>
        !from.isKey && kept.get(row)?.includes(name) ? [[source, stored[n]?.[at] ?? null]] : [],
      );
      const mixed: Row = { ...row, ...Object.fromEntries(own) };
      this.#outcomes.set(mixed, this.#outcomes.get(row) ?? this.#stateOf(row, step.table));
      this.#parents.set(mixed, this.#parents.get(row));
      return mixed;
    });
  }

  async #record({ rows, table }: VersionedStep): Promise<void> {
    if (rows.length === 0) return;
    const states = rows.map((row) => this.#outcomes.get(row) ?? this.#stateOf(row, table));
    const fields = [
      states.map(({ major }) => String(major)),
      states.map(({ minor }) => String(minor)),
      states.map(({ origin }) => String(origin ?? 0n)),
      states.map(({ reuses }) => String(reuses[0])),
      states.map(({ reuses }) => String(reuses[1])),
      states.map(({ undecided }) => (undecided.length === 0 ? null : JSON.stringify(undecided))),
    ];
    const { from, key, tab, values } = keyClauses(table, rows, fields);
    const types = ['bigint', 'bigint', 'bigint', 'bigint', 'bigint', 'jsonb'];
    const casts = list(types, (type, at) => `x.c${table.key.length + at}::${type}`);
    const reuses = [reuseColumn(true), reuseColumn(false)];
    const names = ['major', 'minor', 'origin', ...reuses, 'undecided', 'width'];
    const text = `insert into ${VERSIONS} (tab, key_hash, ${names.join()})
      select ${tab}, ${hashKey(key)}, ${casts}, ${widthOf(tab)} from ${from}
      on conflict (tab, key_hash) do update set ${list(names, (it) => `${it} = excluded.${it}`)}`;
    await this.#connection.query(text, values);
  }
}

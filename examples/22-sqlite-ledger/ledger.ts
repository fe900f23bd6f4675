// A ledger whose state is a SQLite file, and may be much larger than memory.
import { createHash } from 'node:crypto';
import { rename } from 'node:fs/promises';
import type { ApplyContext, Committed, LogPosition, StateMachine } from 'coxswain';
import { remove, syncFile, syncFolderOf } from './files.ts';
import type { Connect, SqliteConnection, Value } from './sqlite.ts';

export type LedgerCommand =
  | { type: 'open'; account: string; amount: number }
  | { type: 'transfer'; from: string; to: string; amount: number; memo: string };
export type Receipt = 'done' | 'invalid' | 'exists' | 'no-funds' | 'no-account';
export type LedgerQuery = { balanceOf: string } | { memoOf: number };
export type LedgerAnswer = Value | undefined;

// NORMAL may lose the last transactions in a power cut, and the log has those. OFF can corrupt.
const SETTINGS = `PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL;
  PRAGMA journal_size_limit = 16777216;`;
const SCHEMA = `
  CREATE TABLE IF NOT EXISTS state (one INTEGER PRIMARY KEY, entry INT, term INT, digest INT);
  CREATE TABLE IF NOT EXISTS accounts (name TEXT PRIMARY KEY, balance INT);
  CREATE TABLE IF NOT EXISTS transfers
    (entry INTEGER PRIMARY KEY, source TEXT, target TEXT, amount INT, memo TEXT);
  INSERT OR IGNORE INTO state VALUES (1, 0, 0, 0);`;
const PAGE_ROWS = 100;

function openLedger(connect: Connect, file: string) {
  const db = connect(file);
  db.exec(SETTINGS + SCHEMA);
  return {
    db,
    state: db.prepare('SELECT entry AS "index", term, digest FROM state'),
    save: db.prepare('UPDATE state SET entry = ?, term = ?, digest = ?'),
    mark: db.prepare('SAVEPOINT command'),
    undo: db.prepare('ROLLBACK TO command'),
    release: db.prepare('RELEASE command'),
    open: db.prepare('INSERT OR IGNORE INTO accounts VALUES (?, ?)'),
    add: db.prepare('UPDATE accounts SET balance = balance + ? WHERE name = ? RETURNING balance'),
    record: db.prepare('INSERT INTO transfers VALUES (?, ?, ?, ?, ?)'),
    balance: db.prepare('SELECT balance AS value FROM accounts WHERE name = ?'),
    memo: db.prepare('SELECT memo AS value FROM transfers WHERE entry = ?'),
  };
}

export class Ledger implements StateMachine<LedgerCommand, Receipt, LedgerQuery, LedgerAnswer> {
  readonly #connect: Connect;
  readonly #file: string;
  /** The connections of snapshots that are being read. */
  readonly #readers = new Set<SqliteConnection>();
  #sql: ReturnType<typeof openLedger>;
  /** Within a batch: the sum of the hashes of all rows, modulo 2^32. */
  #sum = 0;

  constructor(connect: Connect, file: string) {
    this.#connect = connect;
    this.#file = file;
    this.#sql = openLedger(connect, file);
  }

  apply = (command: LedgerCommand, context: ApplyContext) =>
    this.applyBatch([{ command, context }])[0] as Receipt;

  /** An error of SQLite, such as a full disk, is this member's alone. It is never a result. */
  applyBatch(entries: readonly Committed<LedgerCommand>[]): Receipt[] {
    const { db, mark, release, save, undo } = this.#sql;
    db.exec('BEGIN IMMEDIATE');
    this.#sum = Number(this.digest());
    const receipts = entries.map(({ command, context }) => {
      const sum = this.#sum;
      mark.run();
      const receipt = isValid(command) ? this.#run(command, context.index) : 'invalid';
      if (receipt !== 'done') undo.run();
      if (receipt !== 'done') this.#sum = sum;
      release.run();
      return receipt;
    });
    const { index, term } = entries.at(-1)?.context ?? this.lastApplied();
    save.run(index, term, this.#sum >>> 0);
    db.exec('COMMIT');
    return receipts;
  }

  #run(command: LedgerCommand, index: number): Receipt {
    const { amount } = command;
    if (command.type === 'open') {
      this.#sum += hashOf(command.account, amount);
      return this.#sql.open.run(command.account, amount).changes ? 'done' : 'exists';
    }
    const left = this.#add(command.from, -amount);
    if (left === undefined || this.#add(command.to, amount) === undefined) return 'no-account';
    if (left < 0) return 'no-funds';
    const row = [index, command.from, command.to, amount, command.memo];
    this.#sql.record.run(...row);
    this.#sum += hashOf(...row);
    return 'done';
  }

  #add(name: string, amount: number): number | undefined {
    const { balance } = (this.#sql.add.get(amount, name) ?? {}) as { balance?: number };
    if (balance !== undefined) this.#sum += hashOf(name, balance) - hashOf(name, balance - amount);
    return balance;
  }

  query(query: LedgerQuery): LedgerAnswer {
    const { balance, memo } = this.#sql;
    const row = 'balanceOf' in query ? balance.get(query.balanceOf) : memo.get(query.memoOf);
    return (row as { value: Value } | undefined)?.value;
  }

  lastApplied = () => this.#sql.state.get() as LogPosition & { digest: number };
  digest = () => String(this.lastApplied().digest);

  /** Syncs the WAL, which holds all that is not durable. A checkpoint would wait for readers. */
  async syncApplied(): Promise<void> {
    await syncFile(`${this.#file}-wal`);
    await syncFolderOf(this.#file);
  }

  /** A read transaction sees the rows as they are now, while commands go on. */
  snapshot(): Iterable<Uint8Array> {
    const reader = this.#connect(this.#file);
    this.#readers.add(reader);
    reader.exec('BEGIN; SELECT * FROM state');
    return pagesOf(reader, () => this.#readers.delete(reader) && reader.close());
  }

  /** Fills another file, syncs it, and then renames it. A crash leaves one whole state, or none. */
  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const incoming = `${this.#file}.incoming`;
    await remove(incoming);
    const { db } = openLedger(this.#connect, incoming);
    try {
      for await (const line of linesOf(chunks)) {
        const [table, rows] = JSON.parse(line) as [string, Value[][]];
        const insert = db.prepare(`REPLACE INTO ${table} VALUES (${rows[0]?.map(() => '?')})`);
        db.exec('BEGIN');
        for (const row of rows) insert.run(...row);
        db.exec('COMMIT');
      }
      db.exec('PRAGMA wal_checkpoint(TRUNCATE)');
    } finally {
      db.close();
    }
    await syncFile(incoming);
    this.memberEnded();
    await remove(this.#file);
    await syncFolderOf(this.#file);
    await rename(incoming, this.#file);
    this.#sql = openLedger(this.#connect, this.#file);
  }

  memberEnded(): void {
    for (const db of [...this.#readers, this.#sql.db]) db.close();
    this.#readers.clear();
  }
}

/** Drivers and their versions differ in what they make of other values. */
function isValid(command: LedgerCommand): boolean {
  if (command?.type !== 'open' && command?.type !== 'transfer') return false;
  const texts =
    command.type === 'open' ? [command.account] : [command.from, command.to, command.memo];
  const isAmount = Number.isInteger(command.amount) && command.amount >= 0 && command.amount < 1e9;
  return isAmount && texts.every((text) => typeof text === 'string' && !text.includes('\0'));
}

const hashOf = (...row: Value[]) =>
  createHash('sha256').update(JSON.stringify(row)).digest().readInt32BE();

function* pagesOf(reader: SqliteConnection, end: () => unknown): Generator<Uint8Array> {
  try {
    for (const table of ['state', 'accounts', 'transfers']) {
      const sql = `SELECT rowid AS id, * FROM ${table} WHERE id > ? ORDER BY id LIMIT ${PAGE_ROWS}`;
      const page = reader.prepare(sql);
      for (let rows = page.all(0) as { id: number }[]; rows.length > 0;) {
        const values = rows.map((row) => Object.values(row).slice(1));
        yield Buffer.from(`${JSON.stringify([table, values])}\n`);
        rows = page.all(rows.at(-1)?.id ?? 0) as typeof rows;
      }
    }
  } finally {
    end();
  }
}

async function* linesOf(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<string> {
  const decoder = new TextDecoder();
  let rest = '';
  for await (const chunk of chunks) {
    const lines = (rest + decoder.decode(chunk, { stream: true })).split('\n');
    rest = lines.pop() ?? '';
    yield* lines;
  }
}

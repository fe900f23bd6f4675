// Measures how fast a follower copies a table, catches up with changes, and hears of a single one.
import { setTimeout } from 'node:timers/promises';
import type pg from 'pg';
import type { Follower } from './followers.ts';
import type { DatabasePair, ServerPair } from './server-pair.ts';

export type Work = 'copy' | 'inserts' | 'updates';
export const WORKS: readonly Work[] = ['copy', 'inserts', 'updates'];

export interface WorkResult {
  readonly rowsPerSecond: number;
  /** Of both servers and the client. */
  readonly cpuUsPerRow: number;
}

export interface FollowerResult extends Readonly<Record<Work, WorkResult>> {
  /** From each commit until the row is visible in the target. */
  readonly delaysMs: readonly number[];
}

export interface FollowerLoad {
  readonly rows: number;
  readonly commits: number;
}

const AT_ONCE = 100;
const LOOK_MS = 2;
/** Longer than the pause between two polls, so that commits fall anywhere between them. */
const MAX_PAUSE_MS = 150;

/** A row has 110 bytes: 24 in the other columns, and one for the length of the text. */
export const TABLE = `create table item (id bigint primary key, n int not null,
  updated_at timestamptz not null default now(), name text not null)`;
const NAME = "rpad(md5(id::text), 85, 'x')";

export async function measureFollower(
  servers: ServerPair,
  follower: Follower,
  { commits, rows }: FollowerLoad,
): Promise<FollowerResult> {
  const pair = await servers.create('bench', TABLE);
  const { from } = pair;
  let pause: () => Promise<void> = async () => undefined;
  const catchUp = async (last: string, total: number): Promise<WorkResult> => {
    const [startMs, startUs] = [performance.now(), servers.cpuUs()];
    pause = await follower.follow(pair);
    await isVisible(pair.to, last);
    // In a copy, the last row may come before others, because it is new.
    await isVisible(pair.to, `(select count(*) from item) = ${total}`);
    const seconds = (performance.now() - startMs) / 1000;
    return { rowsPerSecond: rows / seconds, cpuUsPerRow: (servers.cpuUs() - startUs) / rows };
  };
  try {
    await from.query(follower.needs);
    // Polling by timestamps would send rows of the last two seconds again with the inserts.
    await from.query(inserts(1, rows, "now() - interval '1 hour'"));
    const copy = await catchUp(`id = ${rows}`, rows);
    await pause();
    await from.query(inserts(rows + 1, 2 * rows));
    const inserted = await catchUp(`id = ${2 * rows}`, 2 * rows);
    await pause();
    await from.query(updates(rows));
    const updated = await catchUp(`id = ${rows} and n = 1`, 2 * rows);
    const delaysMs = await measureDelays(pair, 2 * rows, commits);
    await compare(pair);
    return { copy, inserts: inserted, updates: updated, delaysMs };
  } finally {
    await pause();
    await follower.end(pair);
    await pair.drop();
  }
}

export function inserts(first: number, last: number, time: string = 'now()'): string {
  return inTransactions(
    first,
    last,
    `insert into item select id, 0, ${time}, ${NAME} from generate_series(low, high) id`,
  );
}

function updates(last: number): string {
  return inTransactions(
    1,
    last,
    'update item set n = 1, updated_at = now() where id between low and high',
  );
}

function inTransactions(first: number, last: number, statement: string): string {
  return `do $$ declare low bigint; high bigint; begin
    for low in select generate_series(${first}, ${last}, ${AT_ONCE}) loop
      high := low + ${AT_ONCE - 1};
      ${statement};
      commit;
    end loop;
  end $$`;
}

async function isVisible(pool: pg.Pool, condition: string): Promise<void> {
  const text = `select from item where ${condition} limit 1`;
  while ((await pool.query(text)).rowCount === 0) await setTimeout(LOOK_MS);
}

async function measureDelays(
  { from, to }: DatabasePair,
  last: number,
  commits: number,
): Promise<readonly number[]> {
  const delaysMs: number[] = [];
  for (let id = last + 1; id <= last + commits; id++) {
    await setTimeout(Math.random() * MAX_PAUSE_MS);
    await from.query("insert into item (id, n, name) values ($1, 0, '')", [id]);
    const committedMs = performance.now();
    await isVisible(to, `id = ${id}`);
    delaysMs.push(performance.now() - committedMs);
  }
  return delaysMs;
}

async function compare({ from, to }: DatabasePair): Promise<void> {
  const text = 'select count(*) || $1 || sum(hashtext(i::text)) as all from item i';
  const [source, target] = await Promise.all(
    [from, to].map(async (pool) => (await pool.query(text, [' rows, '])).rows[0]?.all),
  );
  if (source !== target) throw new Error(`the databases differ: ${source}; ${target}`);
}

// The bank in PostgreSQL and in Redis.
import { setTimeout } from 'node:timers/promises';
import { Redis } from 'ioredis';
import pg from 'pg';
import { LOOPBACK } from '../processes/addresses.ts';
import { ACCOUNTS, FIRST_CENTS, type Transfer } from './bank.ts';
import type { TransferClient } from './serve-transfers.ts';

export interface BankClient extends TransferClient {
  balance(account: number): Promise<unknown>;
}

const BALANCE = 'select cents from accounts where id = $1';
const SCHEMA = `
  create table accounts (id int primary key, cents bigint not null check (cents >= 0));
  create table history (
    id bigserial primary key, payer int, payee int, cents bigint, at timestamptz default now());
  insert into accounts select generate_series(0, ${ACCOUNTS}), ${FIRST_CENTS};
  create function transfer(payer int, payee int, amount bigint) returns bigint
  language plpgsql as $$
  declare rest bigint;
  begin
    update accounts set cents = cents - amount where id = payer returning cents into rest;
    insert into history (payer, payee, cents) values (payer, payee, amount);
    update accounts set cents = cents + amount where id = payee;
    return rest;
  end $$;
  analyze`;
const SCRIPT = `
  local rest = tonumber(redis.call('hget', KEYS[1], ARGV[1]) or ${FIRST_CENTS}) - ARGV[3]
  if rest < 0 then return redis.error_reply('not enough money') end
  local payee = tonumber(redis.call('hget', KEYS[1], ARGV[2]) or ${FIRST_CENTS}) + ARGV[3]
  redis.call('hset', KEYS[1], ARGV[1], rest, ARGV[2], payee)
  redis.call('xadd', KEYS[2], '*', 'from', ARGV[1], 'to', ARGV[2], 'cents', ARGV[3])
  return rest`;

/** Waits for both standbys, and creates the tables. */
export async function preparePostgres(port: number): Promise<void> {
  const pool = new pg.Pool({ host: LOOPBACK, port, user: 'postgres' });
  const standbys = "select from pg_stat_replication where sync_state = 'quorum'";
  while ((await pool.query(standbys)).rowCount !== 2) await setTimeout(50);
  await pool.query(SCHEMA);
  await pool.end();
}

/** PGPOOL tries another number of connections. */
export function openPostgres(port: number, connections: number, isFunction: boolean): BankClient {
  const max = Number(process.env['PGPOOL'] ?? connections);
  const pool = new pg.Pool({ host: LOOPBACK, port, user: 'postgres', max, idleTimeoutMillis: 0 });
  // A query with a name is prepared once for each connection.
  const call = ({ cents, from, to }: Transfer) =>
    pool.query({ name: 'call', text: 'select transfer($1, $2, $3)', values: [from, to, cents] });
  const transact = async ({ cents, from, to }: Transfer) => {
    const client = await pool.connect();
    const run = (text: string, ...values: number[]) =>
      client.query({ name: text.slice(0, 60), text, values });
    await client.query('begin');
    await run('update accounts set cents = cents - $2 where id = $1 returning cents', from, cents);
    await run('insert into history (payer, payee, cents) values ($1, $2, $3)', from, to, cents);
    // The hot account is locked last, and so for the shortest time.
    await run('update accounts set cents = cents + $2 where id = $1', to, cents);
    await client.query('commit');
    client.release();
  };
  const balance = async (account: number) =>
    (await pool.query({ name: 'balance', text: BALANCE, values: [account] })).rows[0].cents;
  const count = async () =>
    Number((await pool.query('select count(*) from history')).rows[0].count);
  return { transfer: isFunction ? call : transact, balance, count };
}

export async function openRedis(port: number): Promise<BankClient> {
  const redis = new Redis({ host: LOOPBACK, port, enableAutoPipelining: true });
  // It connects again by itself until Redis has started.
  redis.on('error', () => undefined);
  const hash = String(await redis.script('LOAD', SCRIPT));
  return {
    transfer: ({ cents, from, to }) =>
      redis.evalsha(hash, 2, 'accounts', 'history', from, to, cents),
    balance: (account) => redis.hget('accounts', String(account)),
    count: () => redis.xlen('history'),
  };
}

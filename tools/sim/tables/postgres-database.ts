// A database of PostgreSQL that many runs use, one after another: creating one takes too long.

import pg from 'pg';
import { type Address, type Database, fieldOf, type Session } from './database.ts';
import { dumpPostgres } from './dumps.ts';
import { Line } from './line.ts';

const AS_TEXT = { getTypeParser: () => (value: string) => value };
const INSTALLED = `
  select tgname::text from pg_trigger where tgname ~ 'coxswain'
  union select oid::regclass::text from pg_class where relnamespace = to_regnamespace('coxswain')
  union select proname::text from pg_proc where pronamespace = to_regnamespace('coxswain')`;
const EMPTY = `drop schema if exists coxswain cascade; drop schema public cascade;
  create schema public; grant usage on schema public to public`;
const CUT_OVER_RIGHTS = { source: 'select', target: 'select, update' };
const RIGHTS = { source: 'select, trigger', target: 'select, insert, update, delete' };

export async function openPostgres(address: Address, name: string): Promise<Database> {
  const [plain, writer] = [`${name}_plain`, `${name}_app`];
  const clients: pg.Client[] = [];
  const connect = async (database: string, user: string, zone: string): Promise<Session> => {
    const options = `-c timezone=${zone} -c lock_timeout=20s -c client_min_messages=error`;
    const client = new pg.Client({ ...address, database, user, options, types: AS_TEXT });
    clients.push(client);
    await client.connect();
    return {
      run: async (text) => void (await client.query(text)),
      select: async (text) => (await client.query({ text, rowMode: 'array' })).rows,
    };
  };
  const server = await connect('postgres', address.user, 'UTC');
  await server.run(`create database ${name}`);
  await server.run(`create role ${plain} login; create role ${writer} login;
    grant create on database ${name} to ${plain};
    alter database ${name} set synchronous_commit = off`);
  const admin = await connect(name, address.user, 'UTC');
  const line = new Line();
  const openPool = (user: string) => {
    const stream = () => line.createSocket();
    const options = '-c timezone=America/St_Johns -c datestyle=German';
    return new pg.Pool({ ...address, database: name, user, stream, options, idleTimeoutMillis: 0 });
  };
  const pools = [openPool(address.user), openPool(plain)] as const;
  return {
    kind: 'postgres',
    name,
    admin,
    line,
    application: [await connect(name, writer, 'Asia/Kolkata'), await connect(name, writer, 'UTC')],
    reset: () => admin.run(EMPTY),
    dump: () => dumpPostgres(address, name, EMPTY),
    grant: (side) =>
      admin.run(`grant ${RIGHTS[side]} on all tables in schema public to ${plain};
        ${side === 'target' ? `grant create on schema public to ${plain};` : ''}
        grant ${CUT_OVER_RIGHTS[side]} on all sequences in schema public to ${plain};
        grant all on all tables in schema public to ${writer}`),
    forLibrary: (library, { isPlain }) => library.fromPg(pools[isPlain ? 1 : 0]),
    isViolation: (error) => /^(23|27000)/.test(String(fieldOf(error, 'code'))),
    findInstalled: async () => (await admin.select(INSTALLED)).flat().map(String),
    close: async () => {
      await Promise.all([...pools, ...clients.slice(1)].map((each) => each.end()));
      await server.run(`drop database ${name} with (force)`);
      await server.run(`drop role ${plain}, ${writer}`);
      await clients[0]?.end();
    },
  };
}

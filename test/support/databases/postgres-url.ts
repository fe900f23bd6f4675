// An empty PostgreSQL database for a test file, as a URL.
import pg from 'pg';
import { afterAll } from 'vitest';
import { server } from './pair.ts';

/** Without a server, the URL is empty, and the reason has been printed. */
export async function createDatabase(name: string): Promise<string> {
  if (server === undefined) return '';
  const { prefix, ...access } = server;
  const database = `${prefix}_${name}_${process.pid}`;
  const admin = new pg.Pool({ ...access, database: 'postgres' });
  await admin.query(`create database ${database}`);
  afterAll(() => admin.query(`drop database ${database} with (force)`).finally(() => admin.end()));
  const given = Object.entries(access).filter(([, value]) => value !== undefined);
  return `postgres:///${database}?${new URLSearchParams(given)}`;
}

// The program of the guide "Data that keeps growing" moves rows to PostgreSQL while it is killed.
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { bundle } from '../support/bundle.ts';
import { openPair, server } from '../support/databases/pair.ts';
import { fetchSigned } from '../support/http/own-token.ts';
import { Fleet } from '../support/open-cluster/fleet.ts';
import { tempFolder } from '../support/open-cluster/members.ts';

const LONG = { timeout: 60_000, interval: 20 };
const [, guide] = readFileSync('docs/guide/large-states.md', 'utf8').split('## Data that keeps');
const block = (language) => RegExp(`\`\`\`${language}\n([^]*?)\`\`\``).exec(guide)[1];

test.skipIf(server === undefined)(
  'a crash before or after the commit of a batch loses no row, and doubles none',
  { timeout: 180_000 },
  async () => {
    const pair = await openPair();
    onTestFinished(() => pair.close());
    const sql = async (text) => (await pair.to.query(text)).rows;
    await sql(block('sql'));
    const folder = tempFolder();
    // Only the times are shorter.
    const program = block('ts')
      .replace("'0 3 * * *'", '1000')
      .replace('leaseMs: 5000', 'leaseMs: 2000');
    writeFileSync(join(folder, 'guide.ts'), program);
    const fleet = new Fleet(join(await bundle(['guide.ts'], folder), 'guide.mjs'));
    const { database: PGDATABASE } = pair.to.options;
    fleet.env = { PGHOST: server.host, PGPORT: `${server.port}`, PGUSER: server.user, PGDATABASE };
    await fleet.list('a');
    const call = async (name, input = null) => {
      const init = { method: 'POST', headers: { 'content-type': 'application/json' } };
      const url = `${fleet.url('a', 'http')}/v1/machines/ledger/${name}`;
      const response = await fetchSigned(url, { ...init, body: JSON.stringify(input) });
      expect(response.status).toBe(200);
      return (await response.json()).result;
    };
    const start = async () => {
      fleet.spawn('a');
      await expect.poll(() => call('status'), LONG).toBeDefined();
    };
    const blocked = `from pg_locks where not granted and relation = 'payments'::regclass
      and database = (select oid from pg_database where datname = current_database())`;
    const stored = () => sql('select id, paid_at, cents::int from payments order by cents');

    // While this lock is held, every insert waits.
    const gate = await pair.to.connect();
    onTestFinished(() => gate.release(true));
    await gate.query('begin; lock table payments in share mode');
    await start();
    const old = Array.from({ length: 350 }, (_, cents) => {
      return { id: `old-${cents}`, paidAt: new Date(1e12 + cents * 1000).toISOString(), cents };
    });
    const recent = { id: 'recent', paidAt: new Date().toISOString(), cents: 1000 };
    for (let from = 0; from < old.length; from += 50) {
      await Promise.all(old.slice(from, from + 50).map((payment) => call('record', payment)));
    }
    await call('record', recent);

    for (const isCommitted of [false, true]) {
      await expect.poll(() => sql(`select ${blocked}`), LONG).not.toEqual([]);
      expect(await call('status')).toEqual({ isMoving: true, payments: 351 });
      await fleet.stop('a', 'SIGKILL');
      if (isCommitted) {
        await gate.query('commit');
        await expect.poll(stored, LONG).not.toEqual([]);
      } else {
        await sql(`select pg_terminate_backend(pid) ${blocked}`);
        await expect.poll(() => sql(`select ${blocked}`), LONG).toEqual([]);
        expect(await stored()).toEqual([]);
      }
      await start();
    }

    await expect.poll(() => call('status'), LONG).toEqual({ isMoving: false, payments: 1 });
    const wanted = old.map(({ cents, id, paidAt }) => ({ id, paid_at: new Date(paidAt), cents }));
    expect(await stored()).toEqual(wanted);
  },
);

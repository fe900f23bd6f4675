// The jobs that a token or a visitor of the inspector may see.
import { createInspector } from 'coxswain/inspector';
import { KvClient, proposeWrites } from 'coxswain/kv';
import { expect, onTestFinished, test } from 'vitest';
import { start } from '../../support/cli.ts';
import { ask, listen, served } from '../../support/http/served.ts';

const secret = (name: string) => `${name}-0123456789abcdef`;
const tokens = [
  { name: 'all', token: secret('all'), may: 'read' },
  { name: 'shop', token: secret('shop'), may: 'read', namespaces: ['shop'] },
];
const NAMES = [
  ...Array.from({ length: 150 }, (_, at) => `a/& ${at}`),
  'shop',
  'shop/x',
  'shopping',
];

async function withJobs() {
  const world = await served({ handler: { tokens } });
  const content = Buffer.from('{"text":"0 2 * * * UTC"}');
  const keys = [...NAMES.map((name) => `schedules/${name}`), 'session-other'];
  const writes = keys.map((key) => ({ namespace: '.cluster', key, content }));
  await proposeWrites(world.leader, { writes });
  const lastRun = { dueAt: 0, result: 'failed', durationMs: 5, process: 'p', error: 'no\n\x1b[2J' };
  const records = new KvClient({ proposer: world.leader, namespace: '.cluster' });
  await records.set('runs/shop/x', { nextAt: 1000, lastRun });
  const jobs = async (who: string, ...flags: string[]) => {
    const env = { COXSWAIN_URLS: world.url, COXSWAIN_TOKEN: secret(who) };
    return (await start(['jobs', ...flags], { env }).ended).out;
  };
  return { ...world, jobs };
}

test('the command jobs lists every page, and only the namespaces of its token', async () => {
  const { jobs, url } = await withJobs();
  const names = async (who) => JSON.parse(await jobs(who, '--json')).map(({ name }) => name);
  expect(await names('all')).toEqual([...NAMES].sort());
  expect(await names('shop')).toEqual(['shop', 'shop/x']);
  const [, , row, end] = (await jobs('shop')).split('\n');
  expect(row).toMatch(
    /^shop\/x +0 2 \* \* \* UTC +1970-01-01T00:00:00Z +\S+01Z \(overdue\) +failed/,
  );
  expect([row.includes('\x1b'), end]).toEqual([false, '']);
  for (const rest of ['/shop', '?prefix=a']) {
    expect((await ask(url, `GET /v1/jobs${rest}`, { token: secret('all') })).status).toBe(400);
  }
});

test.each([true, false])('the inspector with showValues: %s lists jobs', async (showValues) => {
  const { cluster, leader } = await withJobs();
  const keys = cluster.machine('a');
  const namespaces = () => ['shop'];
  const inspector = createInspector({ nodes: [leader], keys, namespaces, showValues });
  onTestFinished(() => inspector.close());
  const { items } = (await ask((await listen(inspector)).url, 'GET /jobs.json')).json();
  expect(items).toMatchObject([{ name: 'shop' }, { lastRun: { result: 'failed' } }]);
  expect('error' in items[1].lastRun).toBe(showValues);
});

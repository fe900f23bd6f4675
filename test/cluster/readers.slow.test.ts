import { nodeReadings, prometheusText } from 'coxswain/monitor';
import { ManualClock } from 'coxswain/testkit';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { ReaderTable } from '../../src/http/readers/reader-table.ts';
import { readerMetrics } from '../../src/monitor/reader-metrics.ts';
import { OWN_TOKEN } from '../support/http/own-token.ts';
import { ask, listen, until } from '../support/http/served.ts';
import {
  allReady,
  listOf,
  open,
  recordingLogger,
  tempFolder,
} from '../support/open-cluster/members.ts';
import { expectAlert } from '../support/scrapes.ts';

const urlOf = async ({ handler }) => (await listen(handler)).url;
const readersAt = async (url) => (await ask(url, 'GET /v1/readers/shop')).json();

test('each member lists the readers of all members, or names those that it lacks', async () => {
  const optionsOf = await listOf('abc');
  const members = await Promise.all([...'abc'].map((id) => open(optionsOf(id))));
  await allReady(members);
  const urls = await Promise.all(members.map(urlOf));
  await members[0].keys('shop').set('pool', 5);
  const name = '<b>"pod"\n😀';
  await (await open({ urls: urls[0] })).live('shop', { name, schemas: { pool: z.number() } });
  await members[1].live('shop', { name: 'on b' });
  await members[2].live('shop', { name: 'on c' });
  await members[2].live('other');
  (await members[0].live('shop')).close();
  await members[0].keys('shop').set('pool', 'many');
  const readers = [
    { name, member: 'a', isCurrent: true, ignored: ['pool'], ignoredCount: 1 },
    { name: 'on b', member: 'b', isCurrent: true, ignored: [] },
    { name: 'on c', member: 'c' },
  ];
  for (const url of urls) {
    await until(async () =>
      expect(await readersAt(url)).toMatchObject({ readers, missing: [], isTruncated: false }),
    );
  }
  await Promise.all([members[1].close(), members[2].close()]);
  expect(await readersAt(urls[0])).toMatchObject({ readers: [{ name }], missing: ['b', 'c'] });
});

test.each(['member', 'worker', 'sharing process'])(
  'a %s is listed, and has one series for each namespace',
  async (kind) => {
    const token = OWN_TOKEN;
    const member = await open(
      kind === 'sharing process' ? { data: tempFolder(), shared: true } : { data: ':memory:' },
    );
    await member.keys('shop').set('pool', 'many');
    const url = await urlOf(member);
    const reader = kind === 'worker' ? await open({ urls: url, token }) : member;
    const lives = [await reader.live('shop', { schema: z.number() }), await reader.live('shop')];
    await until(async () => expect((await readersAt(url)).readers).toHaveLength(2));
    const own = await urlOf(reader);
    // Only a member adds these labels.
    const labels = 'cluster_name="default",member="a",';
    const samples = async () =>
      (await ask(own, 'GET /metrics', { token })).text
        .replaceAll(labels, '')
        .match(/(?<=^coxswain_live_).*/gm);
    expect(await samples()).toEqual([
      expect.stringMatching(/^age_seconds{namespace="shop"} \d/),
      expect.stringMatching(/^revision{namespace="shop"} [1-9]/),
      'ignored_keys{namespace="shop"} 1',
      'source{namespace="shop",source="cluster"} 1',
      ...['disk', 'cache', 'defaults'].map(
        (source) => `source{namespace="shop",source="${source}"} 0`,
      ),
    ]);
    if (kind !== 'sharing process')
      expect([...nodeReadings(member.node).read()]).toContainEqual(['live_ignored_keys', 1, 'a']);
    const { text } = await ask(url, 'GET /metrics');
    expect(text).toMatch(/^coxswain_readers{.*namespace="shop"} 2$/m);
    await expectAlert('live-ignores-keys', text);
    for (const live of lives) live.close();
    expect(await samples()).toBeNull();
  },
);

test('a missing required key is logged once, and listed until it exists again', async () => {
  const { lines, logger } = recordingLogger();
  const member = await open({ data: ':memory:' });
  const url = await urlOf(member);
  const shop = member.keys('shop');
  await shop.set('pool', 5);
  const schemas = { pool: z.number(), retries: z.number().default(2), note: z.string().optional() };
  const worker = await open({ urls: url, logger });
  await worker.live('shop', { name: 'early', schemas });
  const becomes = (wanted) =>
    until(async () => {
      const { readers } = await readersAt(url);
      expect(readers.map(({ isCurrent, ignored }) => isCurrent && ignored)).toEqual(wanted);
    });
  await shop.delete('pool');
  await shop.set('other', 1);
  await member.live('shop', { name: 'late', schemas });
  await becomes([['pool'], ['pool']]);
  expect(JSON.stringify(lines).match(/required key 'pool'/g)).toHaveLength(1);
  await shop.set('pool', 6);
  await becomes([[], []]);
});

test('a member counts the stale readers of each namespace, until they fall silent', async () => {
  const clock = new ManualClock();
  const table = new ReaderTable(clock);
  const metrics = readerMetrics((await open({ data: ':memory:' })).node, () => table.all());
  const report = { name: 'pod', source: 'cluster', revision: 1, ignored: [], ignoredCount: 0 };
  for (const [id, namespace, isStale] of [
    ['1', 'shop', true],
    ['2', 'shop', true],
    ['3', 'shop', false],
    ['4', 'mail', false],
  ])
    table.note('app', { ...report, id, namespace, isStale });
  const text = prometheusText([metrics]);
  expect(text.match(/(?<=^coxswain_readers_stale{.*namespace=).*/gm)).toEqual([
    '"shop"} 2',
    '"mail"} 0',
  ]);
  await expectAlert('readers-stale', text);
  await clock.advance(10_000);
  expect([metrics.collect(), [...metrics.read()][0]]).toEqual([[], ['readers_stale', 0, 'a']]);
});

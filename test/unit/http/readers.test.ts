import { ManualClock } from 'coxswain/testkit';
import { expect, test } from 'vitest';
import { ReaderExchange } from '../../../src/cluster/member/reader-exchange.ts';
import { isReaderReport, QUERY, RETURNED, reportedKeys } from '../../../src/http/protocol/index.ts';
import { mergeReaders } from '../../../src/http/readers/reader-list.ts';
import { ReaderTable } from '../../../src/http/readers/reader-table.ts';
import { ask, sendCalls, served } from '../../support/http/served.ts';

const report = (id, more = {}) => ({
  id,
  name: id,
  namespace: 'shop',
  source: 'cluster',
  revision: 0,
  isStale: false,
  ignored: [],
  ignoredCount: 0,
  ...more,
});

test('only permitted reports are listed, and other namespaces make none outdated', async () => {
  const [token, admin] = ['shop-0123456789abcdef', 'admin-0123456789abcdef'];
  const tokens = [{ name: 'shop', token, may: 'read', namespaces: ['shop'] }];
  const { url } = await served({ handler: { tokens, token: admin } });
  const put = async (name) =>
    (await ask(url, `PUT /v1/keys/${name}/k`, { token: admin, body: '1' })).json().revision;
  const [old, revision] = [await put('shop'), await put('shop'), await put('other')];
  const reports = [
    report('b', { revision: old }),
    report('a', { revision, token: 'forged', extra: 'x' }),
    report('c', { revision, isStale: true }),
    report('d', { name: 'x'.repeat(201) }),
    report('e', { namespace: 'other' }),
    null,
  ];
  const query = { type: 'get', namespace: 'shop', key: 'k' };
  const replies = await sendCalls(
    url,
    reports.map((each) => [QUERY, 0, [query, 'local', each]]),
    { token },
  );
  expect(replies.filter(([kind]) => kind !== RETURNED)).toEqual([]);
  const list = async (name) =>
    (await ask(url, `GET /v1/readers/${name}`, { token: admin })).json().readers;
  const readers = await list('shop');
  expect(
    readers.map(({ name, isCurrent, token, extra }) => [name, isCurrent, token, extra].join()),
  ).toEqual(['a,true,shop,', 'b,false,shop,', 'c,false,shop,']);
  expect(await list('other')).toEqual([]);
  // The reports have used up no revision.
  expect(await put('other')).toBe(revision + 2);
});

test('one token cannot fill the table of readers, and silent readers leave it', async () => {
  const clock = new ManualClock();
  const table = new ReaderTable(clock);
  for (const token of 'abc') {
    for (let at = 0; at <= 10_000; at++) table.note(token, report(`${at}`, { namespace: token }));
  }
  expect([...'abc'].map((name) => table.list(name).readers.length)).toEqual([10_000, 10_000, 0]);
  expect(table.list('c').isTruncated).toBe(true);
  await clock.advance(9000);
  table.note('a', report('7', { namespace: 'a' }));
  await clock.advance(1000);
  table.note('c', report('new', { namespace: 'a' }));
  expect(table.list('a')).toMatchObject({
    readers: [{ id: '7', ageMs: 1000 }, { id: 'new' }],
    isTruncated: false,
  });
});

test('a reader that has turned to another member is listed once, with its latest report', () => {
  const answers = [900, 100, 500].map((ageMs) => [
    `m${ageMs}`,
    { readers: [report('pod', { ageMs })] },
  ]);
  expect(mergeReaders(answers, () => true).readers).toMatchObject([{ member: 'm100' }]);
});

test('a report stays valid however many and long the ignored keys are', () => {
  const ignored = reportedKeys(['x'.repeat(1024), ...Array(50).fill('😀'.repeat(200))]);
  expect(isReaderReport(report('pod', { ignored }))).toBe(true);
});

test("a member's answer fits into a frame, and a silent member is given up", async () => {
  const clock = new ManualClock();
  const reports = Array.from({ length: 200 }, (_, at) => report(`${at}`));
  const transports = {};
  const [asker] = [...'ab'].map((id) => {
    const sendSideMessage = (to, body) => {
      if (body.length < 8192) clock.soon(() => transports[to]?.onSideMessage(id, body));
      return true;
    };
    transports[id] = { supports: { maxFrameBytes: 8192 }, sendSideMessage };
    return new ReaderExchange(transports[id], new ReaderTable(clock, () => reports), clock);
  });
  const [first, second, silent] = await clock.run(
    Promise.all([...'bbc'].map((id) => asker.ask(id, 'shop'))),
  );
  expect(first.isTruncated).toBe(true);
  expect(first.readers.length).toBeGreaterThan(40);
  expect(second).toEqual(first);
  expect(silent).toBeUndefined();
});

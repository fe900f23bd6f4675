// The messages with which workers and members of 0.7.0 tell each other about readers of `live`.
import { ManualClock } from 'coxswain/testkit';
import { expect, test, vi } from 'vitest';
import { ReaderExchange } from '../../src/cluster/member/reader-exchange.ts';
import { AnnouncingTransport } from '../../src/cluster/membership/announcing-transport.ts';
import { isReaderReport } from '../../src/http/protocol/index.ts';
import { ReaderTable } from '../../src/http/readers/reader-table.ts';

const REPORT =
  '"id":"1","namespace":"shop","name":"pod","source":"cluster","revision":7,"isStale":false,' +
  '"ignored":["pool"],"ignoredCount":1';
const QUESTION = 'CA\x02\x00{"type":"list-readers","namespace":"shop"}';
const ANSWER =
  'CA\x02\x00{"type":"readers","namespace":"shop",' +
  `"readers":[{${REPORT},"token":"app","ageMs":0}],"isTruncated":false}`;

test('members exchange their readers in the frames of 0.7.0, and answer no outsider', async () => {
  const [clock, open, sent] = [new ManualClock(), vi.fn(), []];
  const send = (to, parts) => sent.push([to, String(Buffer.concat(parts))]) > 0;
  const inner = { open, send, setPeers() {}, supports: { maxFrameBytes: 8192 } };
  const transport = new AnnouncingTransport({ transport: inner, clock, listed: [], pollMs: 100 });
  await transport.open({ id: 'a' }, () => undefined);
  transport.setPeers([{ id: 'b', address: 'there' }]);
  const table = new ReaderTable(clock);
  table.note('app', JSON.parse(`{${REPORT}}`));
  const asked = new ReaderExchange(transport, table, clock).ask('b', 'shop');
  const [[, receive]] = open.mock.calls;
  receive('outsider', Buffer.from(QUESTION));
  for (const frame of [ANSWER.slice(0, -1), QUESTION, ANSWER]) receive('b', Buffer.from(frame));
  expect(sent).toEqual([
    ['b', QUESTION],
    ['b', ANSWER],
  ]);
  expect(await asked).toMatchObject(table.list('shop'));
});

test('a member lists the missing keys in a report of 0.8.0 as ignored', () => {
  const report = JSON.parse(`{${REPORT},"missingKeys":["timeoutMs"],"missingCount":1}`);
  const table = new ReaderTable(new ManualClock());
  expect(isReaderReport(report)).toBe(true);
  table.note('app', report);
  expect(table.list('shop').readers).toMatchObject([
    { ignored: ['pool', 'timeoutMs'], ignoredCount: 2 },
  ]);
});

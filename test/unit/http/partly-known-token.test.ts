// Three members behind round robin, of which some do not know the client's token. A member holds a
// poll for as long as nothing changes.
import { ManualClock } from 'coxswain/testkit';
import { expect, onTestFinished, test } from 'vitest';
import { createClient } from '../../../src/client/connect.ts';
import { RefusalCount } from '../../../src/client/refusal-count.ts';
import { CoxswainError } from '../../../src/errors.ts';
import { decodeRequest, encodeValue } from '../../../src/http/protocol/index.ts';

const HEAD = { cluster: 'c', index: 1, revision: 1, isLeader: true, replies: [] };
const DENIED = new CoxswainError('ERR_ACCESS_DENIED', 'no', { outcome: 'not-applied' });

function openClient() {
  const clock = new ManualClock();
  const members = { know: [true, true, false], next: 0, refusals: 0, delaysMs: [1], hung: -1 };
  const post = (bytes) => {
    const at = members.next++;
    const knows = members.know[at % 3];
    const delayMs = members.delaysMs[at % members.delaysMs.length];
    if (!knows) members.refusals++;
    const body = new Promise((resolve, reject) => {
      if (at % 3 === members.hung) return;
      if (!knows) clock.after(delayMs, () => reject(DENIED));
      else if (decodeRequest(bytes).calls.length === 0) resolve(encodeValue(HEAD));
    });
    return { body, abort() {}, isStuck: () => true };
  };
  const endpointOf = (url) => ({ url, route: 'proxy', closeIdle() {}, close() {}, post });
  const client = createClient({ urls: ['https://balancer'] }, { clock, endpointOf });
  onTestFinished(() => clock.run(client.close()));
  const faults = [];
  const watch = (name) =>
    client.feed.onChange({ name, isPrefix: false }, (_, end) => faults.push(end?.fault?.code));
  const query = (name) =>
    client.queryFeed.open(name)('', { failed: ({ code }) => faults.push(code), delayed() {} });
  return { client, clock, faults, members, opens: { watch, query } };
}

test.each(['watch', 'query'])('each new %s may meet the member with old tokens', async (kind) => {
  const { client, clock, faults, members, opens } = openClient();
  await clock.run(client.ready({}));
  for (let at = 0; at < 20; at++) {
    opens[kind](`shop/${at}`);
    await clock.advance(300);
  }
  expect(members.refusals).toBeGreaterThan(5);
  expect(faults).toEqual([]);
});

test.each(['watch', 'query'])('an earlier withdrawal does not fail a new %s', async (kind) => {
  const { clock, faults, members, opens } = openClient();
  members.know = [false, false, false];
  opens[kind]('shop/a');
  await clock.advance(5000);
  expect(faults.splice(0)).toEqual(['ERR_ACCESS_DENIED']);
  members.know = [true, true, false];
  await clock.advance(60_000);
  members.next = 2;
  opens[kind]('shop/b');
  await clock.advance(1000);
  expect(faults).toEqual([]);
});

test.each([
  ['watch', [80]],
  ['query', [80]],
  ['watch', [200, 30, 90, 40, 150]],
  ['query', [200, 30, 90, 40, 150]],
])('a withdrawal fails a %s while new ones open, after delays of %j', async (kind, delaysMs) => {
  const { clock, faults, members, opens } = openClient();
  Object.assign(members, { know: [false, false, false], delaysMs });
  for (let at = 0; at < 60; at++) {
    opens[kind](`shop/${at}`);
    await clock.advance([10, 60, 25, 210, 15, 35, 50][at % 7]);
  }
  expect(faults).toContain('ERR_ACCESS_DENIED');
});

test.each(['watch', 'query'])('a withdrawal fails a %s while a member hangs', async (kind) => {
  const { clock, faults, members, opens } = openClient();
  Object.assign(members, { know: [false, false, false], hung: 0 });
  for (let at = 0; at < 50; at++) {
    opens[kind](`shop/${at}`);
    await clock.advance(300);
  }
  expect(faults).toContain('ERR_ACCESS_DENIED');
});

test.each([
  ['an outage between them does not use up the time', [0, 9000, 20, 20, 20], false],
  ['they are final after four on a far link', [0, 400, 400, 400], true],
  ['three are not final on any link', [0, 5000, 5000], false],
])('refusals: %s', async (_, gapsMs, isFinal) => {
  const members = { clock: new ManualClock(), size: 1, mayBeBalanced: true, isTokenRefused: false };
  const refusals = new RefusalCount();
  const verdicts = [];
  for (const gapMs of gapsMs) {
    await members.clock.advance(gapMs);
    verdicts.push(refusals.add(DENIED, members));
  }
  expect(verdicts).toEqual([...gapsMs.slice(1).fill(false), isFinal]);
});

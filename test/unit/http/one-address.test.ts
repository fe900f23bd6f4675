// A client whose one URL is several members. The test decides what each request meets.
import { ManualClock } from 'coxswain/testkit';
import { expect, onTestFinished, test } from 'vitest';
import { createClient } from '../../../src/client/connect.ts';
import { MemberSilence } from '../../../src/client/upgraded-connection.ts';
import { CoxswainError } from '../../../src/errors.ts';
import {
  decodeRequest,
  encodeError,
  encodeValue,
  FAILED,
  OPEN,
  RETURNED,
} from '../../../src/http/protocol/index.ts';

const refusal = (code, retryable) =>
  new CoxswainError(code, 'no', { outcome: 'not-applied', retryable });
const silence = new CoxswainError('ERR_TRANSPORT', 'silent', {
  outcome: 'unknown',
  retryable: true,
  cause: new MemberSilence(),
});
const results = ({ calls }) =>
  calls.map(([kind]) => [RETURNED, kind === OPEN ? [1, ''] : ['ok', 1, 1]]);
const failures = ({ calls }, error) => calls.map(() => [FAILED, encodeError(error)]);

/** Each member returns its delay, and then its replies or an error. */
const MEMBERS = {
  sound: (request) => [1, results(request)],
  slow: (request) => [700, results(request)],
  hung: (_, silentMs) => [silentMs, silence],
  leaderless: (request) => [request.waitMs, failures(request, refusal('ERR_NO_LEADER', true))],
  full: (request) => [1, failures(request, refusal('ERR_QUOTA_EXCEEDED', false))],
  oldTokens: () => [1, refusal('ERR_ACCESS_DENIED', false)],
};

/** The client has a session. Its next requests meet `first`, and all later ones `rest`. */
async function clientOf(first, rest = 'sound', hosts = ['balancer']) {
  const clock = new ManualClock();
  const sent = [];
  let next = () => 'sound';
  const endpointOf = (url) => ({
    url,
    route: hosts.length === 1 ? 'proxy' : 'tcp',
    closeIdle() {},
    close() {},
    post(bytes, silentMs) {
      const request = decodeRequest(bytes);
      const [ms, outcome] = MEMBERS[request.calls.length > 0 ? next() : 'sound'](request, silentMs);
      const head = { cluster: 'c', index: 1, revision: 1, isLeader: true };
      const body = new Promise((resolve, reject) => {
        if (outcome instanceof Error) return clock.after(ms, () => reject(outcome));
        const replies = outcome.map((reply) => encodeValue(reply));
        clock.after(ms, () => resolve(encodeValue({ ...head, replies })));
      });
      if (request.calls.length > 0) sent.push({ ...request, host: url.host });
      return { body, abort() {}, isStuck: () => true };
    },
  });
  const client = createClient(
    { urls: hosts.map((host) => `https://${host}`) },
    { clock, endpointOf },
  );
  onTestFinished(() => clock.run(client.close()));
  await clock.run(client.propose({}));
  next = () => first[sent.length] ?? rest;
  sent.length = 0;
  return { client, clock, sent };
}

test.each(['read', 'propose'])(
  'a %s gets past five hung requests before a lock would be lost',
  async (call) => {
    const { client, clock, sent } = await clientOf(Array(5).fill('hung'));
    await clock.run(client[call]({}, { timeoutMs: 4600 }));
    expect(sent).toHaveLength(6);
    expect(new Set(sent.map(({ calls }) => calls[0][1])).size).toBe(1);
  },
);

test("one copy's refusal does not fail a command that another copy applies", async () => {
  const { client, clock } = await clientOf(['slow', 'full']);
  expect(await clock.run(client.propose({}))).toMatchObject({ result: 'ok' });
});

test('a refused command has an unknown outcome if one of its copies is lost', async () => {
  const { client, clock } = await clientOf(['hung'], 'full');
  await expect(clock.run(client.propose({}))).rejects.toMatchObject({
    code: 'ERR_QUOTA_EXCEEDED',
    outcome: 'unknown',
  });
});

test('a command is known not to be applied if all of its copies find no leader', async () => {
  const { client, clock } = await clientOf([], 'leaderless');
  // With this jitter, the last pause ends too late for an answer before the deadline.
  clock.random = () => 31 / 160;
  await expect(clock.run(client.propose({}))).rejects.toMatchObject({
    code: 'ERR_NO_LEADER',
    outcome: 'not-applied',
  });
});

test('a command without time for another attempt does not delay the next one', async () => {
  const { client, clock, sent } = await clientOf([], 'leaderless');
  clock.random = () => 0.99;
  for (let count = 0; count < 8; count++) {
    const { code } = await clock.run(client.propose({}, { timeoutMs: 60 })).catch((error) => error);
    expect([code, sent.length]).toEqual(['ERR_NO_LEADER', count + 1]);
  }
});

test('a slow cluster gets a tenth more requests, after the first thirty', async () => {
  const { client, clock, sent } = await clientOf([], 'slow');
  for (let count = 0; count < 200; count++) await clock.run(client.propose({}));
  expect(sent.length).toBeLessThanOrEqual(250);
});

test('a member that hangs for long does not use up the budget for copies', async () => {
  const { client, clock, sent } = await clientOf(Array(100).fill(['hung', 'sound']).flat());
  for (let count = 0; count < 100; count++) await clock.run(client.read({}, { timeoutMs: 1000 }));
  expect(sent).toHaveLength(200);
});

test('a client does not wait for its later request to a member that it has left', async () => {
  const { client, clock, sent } = await clientOf(['hung', 'hung'], 'sound', ['a', 'b']);
  const first = client.propose({}, { timeoutMs: 2500 });
  await clock.advance(1900);
  await clock.run(Promise.all([first, client.propose({})]));
  expect(sent.map(({ calls, host }) => `${calls.length} to ${host}`)).toEqual([
    '1 to a',
    '1 to a',
    '2 to b',
  ]);
});

test.each(['read', 'propose'])('a %s gets past 29 refusals of its token', async (call) => {
  const { client, clock, sent } = await clientOf(Array(29).fill('oldTokens'));
  await clock.run(client[call]({}, { timeoutMs: 1000 }));
  expect(sent).toHaveLength(30);
});

test('only the first call repeats a withdrawn token, until a member accepts it again', async () => {
  const refusals = (count) => Array(count).fill('oldTokens');
  const { client, clock, sent } = await clientOf([...refusals(32), 'sound', ...refusals(29)]);
  const outcomes = [];
  for (let call = 0; call < 5; call++) {
    const { code = 'read' } = await clock.run(client.read({})).catch((error) => error);
    outcomes.push([code, sent.length]);
  }
  expect(outcomes).toEqual([
    ['ERR_ACCESS_DENIED', 30],
    ['ERR_ACCESS_DENIED', 31],
    ['ERR_ACCESS_DENIED', 32],
    ['read', 33],
    ['read', 63],
  ]);
});

test.each(['ready', 'read'])('a wrong token fails %s while the clock stands', async (call) => {
  const clock = new ManualClock();
  let attempts = 0;
  const post = () => {
    attempts++;
    return { body: Promise.reject(refusal('ERR_ACCESS_DENIED', false)), abort() {} };
  };
  const endpointOf = (url) => ({ url, route: 'proxy', closeIdle() {}, close() {}, post });
  const client = createClient({ urls: ['https://balancer'] }, { clock, endpointOf });
  onTestFinished(() => clock.run(client.close()));
  let code: string | undefined;
  client[call]({ timeoutMs: 1000 }).catch((error) => (code = error.code));
  await clock.settle();
  expect({ attempts, code }).toEqual({ attempts: 30, code: 'ERR_ACCESS_DENIED' });
});

test.each([60, 10_000])(
  'a wrong token fails a read of %i ms with its own error',
  async (timeoutMs) => {
    const { client, clock, sent } = await clientOf([], 'oldTokens');
    await expect(clock.run(client.read({}, { timeoutMs }), 1000)).rejects.toMatchObject({
      code: 'ERR_ACCESS_DENIED',
    });
    expect(sent.length).toBeLessThanOrEqual(30);
  },
);

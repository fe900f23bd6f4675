// `coxswain activate` and `coxswain machine remove`, against a member on disk.
import { defineMachine } from 'coxswain';
import { expect, test } from 'vitest';
import { start } from '../../support/cli.ts';
import { freeAddress, listOf, open } from '../../support/open-cluster/members.ts';

const ADMIN = 'an-admin-token-for-this-test';
const WRITER = 'a-writer-token-for-this-test';
const parts = {
  state: () => ({ sum: 0 }),
  commands: { pay: (it) => ++it.sum, remind: (_, __, { after }) => after(3_600_000, 'ring') },
  timers: { ring() {} },
};
const Euros = defineMachine(parts);
const Cents = defineMachine({
  ...parts,
  previous: Euros,
  migrate: ({ sum }) => ({ sum: sum * 100 }),
});

async function place(ids = 'a') {
  const [optionsOf, http] = [await listOf(ids), await freeAddress()];
  const access = { http, token: ADMIN, tokens: [{ name: 'app', token: WRITER, may: 'write' }] };
  const run = (line, token = ADMIN) =>
    start([...line.split(' '), '--url', `http://${http}`, '--token', token]).ended;
  const serve = (machines) => open({ ...optionsOf('a'), ...access, holdVersions: true, machines });
  return { http, optionsOf, run, serve };
}

test('status shows a held version, which only an admin can activate', async () => {
  const { run, serve } = await place();
  const first = await serve({ till: Euros });
  await first.machines.till.pay();
  await first.close();
  const { machines, ready } = await serve({ till: Cents });
  await ready();
  expect((await run('status')).out).toMatch(/waiting +version 2 of till, for coxswain activate/);
  expect(await run('activate', WRITER)).toMatchObject({ code: 2 });
  expect(await machines.till.pay()).toBe(2);
  expect(await run('activate')).toMatchObject({ code: 0, out: 'version 2 of till is active\n' });
  expect(await machines.till.pay()).toBe(201);
  expect((await run('activate')).out).toBe('no version is waiting\n');
});

test('machine remove needs null, an admin, and --discard for a pending timer', async () => {
  const { run, serve } = await place();
  const first = await serve({ 'a/till': Euros });
  await first.machines['a/till'].remind();
  expect((await run('machine remove a/till --discard')).complaint).toContain('as null');
  await first.close();
  await (await serve({ 'a/till': null })).ready();
  expect(await run('machine remove a/till --discard', WRITER)).toMatchObject({ code: 2 });
  expect(await run('machine remove a/till')).toMatchObject({ code: 1 });
  const { out } = await run('machine remove a/till --discard');
  expect(out).toBe("the machine 'a/till' was removed (discarded timers: 1, messages: 0)\n");
});

test('a request for a machine that the build lacks says what became of its data', async () => {
  const { run, serve } = await place();
  const first = await serve({ till: Euros });
  await first.machines.till.pay();
  await first.close();
  await (await serve({ till: null })).ready();
  for (const line of ['machine call till pay', 'machine timers till']) {
    expect((await run(line)).complaint).toContain('Its data is kept');
  }
  await run('machine remove till');
  expect((await run('machine call till pay')).complaint).toContain('was removed');
});

test('a member that is starting refuses a request with ERR_NO_LEADER', async () => {
  const { http, optionsOf, serve } = await place('ab');
  const headers = { authorization: `Bearer ${ADMIN}`, 'content-type': 'application/json' };
  const put = () => fetch(`http://${http}/v1/keys/app/a`, { method: 'PUT', headers, body: '1' });
  await serve({});
  const refused = await put();
  expect([refused.status, (await refused.json()).error.code]).toEqual([503, 'ERR_NO_LEADER']);
  await open(optionsOf('b'));
  await expect.poll(async () => (await put()).ok, { timeout: 30_000 }).toBe(true);
});

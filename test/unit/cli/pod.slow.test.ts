// The command line inside a member's container.
import { expect, onTestFinished, test } from 'vitest';
import { connectionOf } from '../../../src/cli/connection.ts';
import { start } from '../../support/cli.ts';
import { OWN_TOKEN } from '../../support/http/own-token.ts';
import { until } from '../../support/http/served.ts';
import { freeAddress, tempFolder } from '../../support/open-cluster/members.ts';

test.each([
  [{ COXSWAIN_HTTP: '[::]:9000' }, 'http://127.0.0.1:9000'],
  [{ COXSWAIN_HTTP: '[::1]:9000' }, 'http://[::1]:9000'],
  [{ COXSWAIN_HTTP: 'other.test:9000' }, 'http://127.0.0.1:7480'],
  [{ COXSWAIN_HTTP: '[::]:9000', COXSWAIN_URLS: 'http://localhost:1' }, 'http://localhost:1'],
])('with %j, the commands would ask %s', (env, url) => {
  const call = { terminal: { env }, has: () => false, text() {}, number() {} };
  expect(connectionOf(call).urls).toEqual([url]);
});

test('in a pod, serve prints no advice for a terminal', async () => {
  const env = { COXSWAIN_HTTP: await freeAddress(), KUBERNETES_SERVICE_HOST: 'unused.test' };
  const flags = ['--members', `a=${await freeAddress()}`, '--id', 'a', '--preferred-leaders', 'a'];
  const member = start(['serve', '--data', tempFolder(), ...flags], { env });
  onTestFinished(async () => {
    member.interrupt();
    await member.ended;
  });
  await until(() =>
    expect(member.out()).toBe(`coxswain is listening at http://${env.COXSWAIN_HTTP}.\n`),
  );
});

test('beside a member with TLS, a command without a URL says what to set', async () => {
  const COXSWAIN_CA = '-----BEGIN CERTIFICATE-----';
  const env = { COXSWAIN_CA, COXSWAIN_HTTP_URLS: 'https://a.test:7480,https://b.test:7480' };
  const { code, complaint } = await start(['status'], { env }).ended;
  expect(code).toBe(2);
  expect(complaint).toMatch(/--url or COXSWAIN_URLS.*https:\/\/a\.test:7480/);
});

test.each([
  [{ COXSWAIN_TOKENS: 'tokens.json' }, 'COXSWAIN_TOKENS'],
  [{ COXSWAIN_DATA: 'data', COXSWAIN_TOKEN_FILE: 'token' }, 'COXSWAIN_TOKEN_FILE'],
  [{ COXSWAIN_DATA: 'data', COXSWAIN_TOKEN: 'own-token-0123456789' }, 'COXSWAIN_TOKEN'],
])('with %j, token prints none that the member would refuse', async (env, name) => {
  const complaint = expect.stringContaining(`because ${name} is set`);
  expect(await start(['token'], { env }).ended).toMatchObject({ code: 2, out: '', complaint });
});

test.each([
  { COXSWAIN_DATA: 'data', COXSWAIN_TOKEN: OWN_TOKEN },
  { COXSWAIN_TOKEN: 'of-another-cluster-0123456789' },
])('token prints the generated token where a member may accept it: %#', async (env) => {
  expect(await start(['token'], { env }).ended).toMatchObject({ code: 0, out: `${OWN_TOKEN}\n` });
});

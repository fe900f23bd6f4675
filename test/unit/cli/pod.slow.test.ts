// The command line inside a member's container.
import { expect, onTestFinished, test } from 'vitest';
import { connectionOf } from '../../../src/cli/connection.ts';
import { start } from '../../support/cli.ts';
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

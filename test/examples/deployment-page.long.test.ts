// The inspector's page in a real browser, behind the deployment's nginx with HTTPS.
import { execFileSync } from 'node:child_process';
import { expect, onTestFinished, test } from 'vitest';
import { adviceFor, LocalDeployment } from '../../examples/25-deployment/local-deployment.ts';
import { IDS } from '../../examples/25-deployment/local-files.ts';
import { Browser, findBrowser } from '../support/browser/browser.ts';
import { Visitor } from '../support/browser/visitor.ts';
import { confirm, DESK, look } from '../support/inspector/visits.ts';
import { tempFolder } from '../support/open-cluster/members.ts';

test('behind nginx, an operator edits a key, and sees the loss of the leader', async ({ skip }) => {
  const [advice, path] = [adviceFor('nginx', 'openssl'), findBrowser()];
  skip(advice !== undefined, advice);
  skip(path === undefined, 'there is no chromium on this machine');
  execFileSync('node', ['tools/prepare/main.js']);
  const deployment = await LocalDeployment.create(tempFolder());
  onTestFinished(() => deployment.close());
  await Promise.all(IDS.map((id) => deployment.start(id)));
  await deployment.start('nginx');
  await deployment.command(['set', 'prod.shop/db/timeout ms', '3000']);
  await using browser = new Browser(path);
  // The browser does not know the deployment's private authority.
  await browser.call('Security.setIgnoreCertificateErrors', { ignore: true });
  const home = `${deployment.urlOf('nginx')}/inspector/`;
  const operator = new Visitor(await browser.open(home.slice(0, -1), DESK));
  await operator.sees(/^(?!Connecting).*Token Sign in/);
  await operator.fill('Token', deployment.read('operator.token'));
  await operator.enter();
  await operator.sees(/Healthy/);
  await look(operator, 'nginx-healthy');

  const [, leader] = /(\w) leads in term/.exec(await operator.text());
  await deployment.stop(leader, 'SIGKILL');
  await operator.sees(new RegExp(`${leader} is down.*What happened.* [^${leader}] leads in term`));
  await look(operator, 'nginx-failover');

  for (const link of ['Keys', 'prod.shop', 'db/timeout ms', 'Edit']) await operator.press(link);
  await operator.isAt('Value');
  await operator.fill('Value', '30');
  await operator.press('Review');
  await confirm(operator, 'faster');
  await operator.sees(/Saved\./);
  expect(await deployment.command(['get', 'prod.shop/db/timeout ms'])).toBe('30');
  const elsewhere = (url: string) =>
    !url.startsWith(deployment.urlOf('nginx')) && !/^data:/.test(url);
  expect(operator.tab.requests.filter(elsewhere)).toEqual([]);
});

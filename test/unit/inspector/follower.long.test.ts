// A follower's page in a real browser.
import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { Browser, findBrowser } from '../../support/browser/browser.ts';
import { Visitor } from '../../support/browser/visitor.ts';
import { SIGN_IN } from '../../support/http/own-token.ts';
import { listen } from '../../support/http/served.ts';
import { DESK, look } from '../../support/inspector/visits.ts';
import { allReady, listOf, open } from '../../support/open-cluster/members.ts';

test("a follower's page shows the leader's view, and warns of a lost member", async (own) => {
  const path = findBrowser();
  if (path === undefined) return own.skip('there is no chromium on this machine');
  execFileSync('node', ['tools/page/main.js'], { stdio: 'inherit' });
  const optionsOf = await listOf('abc');
  const members = await Promise.all([...'abc'].map((id) => open(optionsOf(id))));
  await allReady(members);
  const [shown, other] = members.filter(({ node }) => node.status().role !== 'leader');
  const { url } = await listen(shown.handler);
  const browser = new Browser(path);
  own.onTestFinished(() => browser[Symbol.asyncDispose]());
  const tab = await browser.open(`${url}/inspector/`, DESK, SIGN_IN);
  await tab.until(`document.title === 'default – Healthy'`);
  await look(new Visitor(tab), 'follower-healthy');
  const { id } = other.node;
  await other.close();
  await shown.keys('app').set('missed', true);
  await tab.until(`document.title === '⚠ default – ${id} is down'`);
  await look(new Visitor(tab), 'follower-warns');
  expect(tab.complaints).toEqual([]);
});

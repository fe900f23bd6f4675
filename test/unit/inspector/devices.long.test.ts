// A hub's devices and their conflicts in a real browser.
import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { Browser, findBrowser } from '../../support/browser/browser.ts';
import { SIGN_IN } from '../../support/http/own-token.ts';
import { listen } from '../../support/http/served.ts';
import { GRANTS, HUB, leaveConflict } from '../../support/open-cluster/hub.ts';
import { open } from '../../support/open-cluster/members.ts';

test('the page of a hub shows the last sync of each device, and their conflicts', async (own) => {
  const path = findBrowser();
  if (path === undefined) return own.skip('there is no chromium on this machine');
  execFileSync('node', ['tools/page/main.js'], { stdio: 'inherit' });
  const hub = await open({ data: ':memory:', ...HUB, showValues: true });
  const { url } = await listen(hub.handler);
  await leaveConflict(hub, url, 'till-9');
  for (const name of ['till-10', '<img>']) await hub.sync.devices.add(name, { grants: GRANTS });
  const browser = new Browser(path);
  own.onTestFinished(() => browser[Symbol.asyncDispose]());
  for (const [title, words] of [
    ['Devices', /3 devices.*<img> never 0 till-9 [\d.]+ s ago 0 till-10 never 0/i],
    ['Sites', /south.orders.till-9.*from the office.*from the till/],
  ]) {
    const tab = await browser.open(
      `${url}/inspector/#tab=${title}`,
      { width: 390, height: 800 },
      SIGN_IN,
    );
    await tab.until(`${words}.test((document.body?.innerText ?? '').replace(/\\s+/g, ' '))`);
    expect(await tab.read('document.documentElement.scrollWidth')).toBeLessThanOrEqual(390);
    expect(tab.complaints).toEqual([]);
  }
});

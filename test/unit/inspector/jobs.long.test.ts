// The tab for jobs in a real browser.
import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { Browser, findBrowser } from '../../support/browser/browser.ts';
import { SIGN_IN } from '../../support/http/own-token.ts';
import { listen } from '../../support/http/served.ts';
import { open } from '../../support/open-cluster/members.ts';

const MARKUP = '<img src=x onerror=alert(1)>';

test('the tab for jobs shows their runs on a telephone, and markup as text', async (own) => {
  const path = findBrowser();
  if (path === undefined) return own.skip('there is no chromium on this machine');
  execFileSync('node', ['tools/page/main.js'], { stdio: 'inherit' });
  const cluster = await open({ data: ':memory:', showValues: true });
  cluster.every(MARKUP, 1000, () => Promise.reject(new Error(MARKUP)));
  cluster.every('invoices', '0 2 * * *', () => undefined, { timeZone: 'Europe/Berlin' });
  const { url } = await listen(cluster.handler);
  const browser = new Browser(path);
  own.onTestFinished(() => browser[Symbol.asyncDispose]());
  const tab = await browser.open(
    `${url}/inspector/#tab=Jobs`,
    { width: 390, height: 800 },
    SIGN_IN,
  );
  const words = /onerror.*every 1 s.*failed: <img.* pid \d+.*invoices 0 2 .*Berlin – – \d{4}-/;
  await tab.until(`${words}.test((document.body?.innerText ?? '').replace(/\\s+/g, ' '))`);
  expect(await tab.read(`document.querySelectorAll('img').length`)).toBe(0);
  expect(await tab.read('document.documentElement.scrollWidth')).toBeLessThanOrEqual(390);
  expect(tab.complaints).toEqual([]);
});

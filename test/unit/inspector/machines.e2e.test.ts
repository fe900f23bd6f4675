// The tab for machines in a real browser.
import { execFileSync } from 'node:child_process';
import { defineMachine } from 'coxswain';
import { expect, test } from 'vitest';
import { Browser, findBrowser } from '../../support/browser/browser.ts';
import { open } from '../../support/front-door/members.ts';
import { listen } from '../../support/http/served.ts';

const MARKUP = '<img src=x onerror=alert(1)>';

const Shop = defineMachine({
  state: () => ({ orders: 0 }),
  commands: {
    order(state, _: undefined, context) {
      context.after(3_600_000, 'remind', undefined);
      return ++state.orders;
    },
    refund() {
      throw new Error(MARKUP);
    },
  },
  timers: { remind: () => undefined },
});

test('the tab for machines shows their figures on a telephone, and markup as text', async (own) => {
  const path = findBrowser();
  if (path === undefined) return own.skip('there is no chromium on this machine');
  execFileSync('node', ['tools/page/main.js'], { stdio: 'inherit' });
  const cluster = await open({ data: ':memory:', machines: { [MARKUP]: Shop }, showValues: true });
  await Promise.allSettled([cluster.machines[MARKUP].order(), cluster.machines[MARKUP].refund()]);
  const { url } = await listen(cluster.handler);
  const browser = new Browser(path);
  own.onTestFinished(() => browser[Symbol.asyncDispose]());
  const tab = await browser.open(`${url}/inspector/#tab=Machines`, { width: 390, height: 800 });
  const words = /onerror.*Version 1 .*Pending timers 1 Last comparison equal.*refund.*onerror/;
  await tab.until(`${words}.test((document.body?.innerText ?? '').replace(/\\s+/g, ' '))`);
  expect(await tab.read(`document.querySelectorAll('img').length`)).toBe(0);
  expect(await tab.read('document.documentElement.scrollWidth')).toBeLessThanOrEqual(390);
  expect(tab.complaints).toEqual([]);
});

// The tab for machines in a real browser.
import { execFileSync } from 'node:child_process';
import { defineMachine } from 'coxswain';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { Browser, findBrowser } from '../../support/browser/browser.ts';
import { open } from '../../support/front-door/members.ts';
import { listen } from '../../support/http/served.ts';
import { secret } from '../../support/inspector/editing.ts';
import { editableOffice } from '../../support/inspector/office.ts';
import { look, MARKUP, signIn } from '../../support/inspector/visits.ts';

const path = findBrowser();
let browser: Browser;

beforeAll(() => {
  if (path === undefined) return;
  execFileSync('node', ['tools/page/main.js'], { stdio: 'inherit' });
  browser = new Browser(path);
});
afterAll(() => browser?.[Symbol.asyncDispose]());
beforeEach(({ skip }) => skip(path === undefined, 'there is no chromium on this machine'));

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

test('the tab for machines shows their figures on a telephone, and markup as text', async () => {
  const cluster = await open({ data: ':memory:', machines: { [MARKUP]: Shop }, showValues: true });
  await Promise.allSettled([cluster.machines[MARKUP].order(), cluster.machines[MARKUP].refund()]);
  const { url } = await listen(cluster.handler);
  const tab = await browser.open(`${url}/inspector/#tab=Machines`, { width: 390, height: 800 });
  const words =
    /has no tokens.*onerror.*Version 1 .*Pending timers 1 Last comparison equal.*refund.*onerror/;
  await tab.until(`${words}.test((document.body?.innerText ?? '').replace(/\\s+/g, ' '))`);
  expect(await tab.read(`document.querySelectorAll('img').length`)).toBe(0);
  expect(await tab.read('document.documentElement.scrollWidth')).toBeLessThanOrEqual(390);
  expect(tab.complaints).toEqual([]);
});

test('without edit, an admin reads the data only with showValues, and has no buttons', async () => {
  const hidden = await editableOffice({ edit: false });
  const first = await signIn(browser, hidden.url, 'anna', { tab: 'Machines' });
  await first.sees(/The data of machines is hidden.*Version/);
  await look(first, 'hidden');
  expect(first.tab.requests.filter((one) => one.includes('/v1/'))).toEqual([]);
  const shown = await editableOffice({ edit: false, showValues: true });
  const second = await signIn(browser, shown.url, 'rita', { tab: 'Machines' });
  await second.sees(/refused\. This page needs an admin's token/);
  await second.fill('Token', secret('anna'));
  await second.enter();
  await second.sees(/count number 1.*Read only/);
  expect(await second.text()).not.toMatch(/Edit|Delete|Add/);
});

test("a token that is not an admin's sees no data of machines, and is told why", async () => {
  const { url } = await editableOffice();
  const rita = await signIn(browser, url, 'rita', { tab: 'Machines' });
  await rita.sees(/shown only for an admin's token/);
  expect(rita.tab.requests.filter((one) => one.includes('/v1/machine'))).toEqual([]);
});

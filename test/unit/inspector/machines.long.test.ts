// The tab for machines in a real browser.
import { execFileSync } from 'node:child_process';
import { defineMachine, LargeMap } from 'coxswain';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { Browser, findBrowser } from '../../support/browser/browser.ts';
import { SIGN_IN } from '../../support/http/own-token.ts';
import { listen } from '../../support/http/served.ts';
import { secret } from '../../support/inspector/editing.ts';
import { editableOffice } from '../../support/inspector/office.ts';
import { DESK, look, MARKUP, PHONE, signIn } from '../../support/inspector/visits.ts';
import { open } from '../../support/open-cluster/members.ts';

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
  const tab = await browser.open(
    `${url}/inspector/#tab=Machines`,
    { width: 390, height: 800 },
    SIGN_IN,
  );
  const words = /onerror.*Version 1 .*Pending timers 1 Last comparison equal.*refund.*onerror/;
  await tab.until(`${words}.test((document.body?.innerText ?? '').replace(/\\s+/g, ' '))`);
  expect(await tab.read(`document.querySelectorAll('img').length`)).toBe(0);
  expect(await tab.read('document.documentElement.scrollWidth')).toBeLessThanOrEqual(390);
  expect(tab.complaints).toEqual([]);
});

test('without edit, an admin reads the data only with showValues, and has no buttons', async () => {
  const hidden = await editableOffice({ edit: false });
  const first = await signIn(browser, hidden.url, 'anna', { tab: 'Machines' });
  await first.sees(/Version.*The data of machines is hidden/);
  await look(first, 'hidden');
  expect(first.tab.requests.filter((one) => one.includes('/v1/'))).toEqual([]);
  const shown = await editableOffice({ edit: false, showValues: true });
  const second = await signIn(browser, shown.url, 'rita', { tab: 'Machines' });
  await second.sees(/refused\. .*this page needs an admin's token/);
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

const Bank = defineMachine({
  transactional: true,
  state: () => ({ accounts: new LargeMap<Record<string, unknown>>() }),
  commands: {
    open: ({ accounts }, [id, account]) => void accounts.set(id, account),
    close: ({ accounts }, id: string) => accounts.get(id).owner,
  },
  queries: { all: ({ accounts }) => [...accounts.values()] },
});

test.each([DESK, PHONE])('health is above similar rows in columns at $width px', async (size) => {
  const { office: bank, url } = await editableOffice({ machines: { office: Bank } });
  await bank.open(['a-1', { owner: 'Ann Lee', cents: 900n, since: new Date(0), tags: ['vip'] }]);
  await bank.open(['a-2', { owner: MARKUP, cents: 5n, since: new Date(1e12), [MARKUP]: 1 }]);
  const anna = await signIn(browser, url, 'anna', { tab: 'Machines', path: 'accounts' }, size);
  await anna.sees(/It works normally.*Ann Lee/);
  const cells = `[...document.querySelector('.rows').rows].map((row) =>
    [...row.querySelectorAll('th, [data-name]')].map((cell) => cell.textContent.trim()))`;
  const rows = [
    ['Key', 'owner', 'cents', 'since', 'tags', MARKUP],
    ['a-1', 'Ann Lee', '900n', '1970-01-01T00:00:00.000Z', '["vip"]', ''],
    ['a-2', MARKUP, '5n', '2001-09-09T01:46:40.000Z', '', '1'],
  ];
  expect(await anna.tab.read(cells)).toEqual(rows);
  const edge = (selector: string, side: string) =>
    anna.tab.read<number>(`document.querySelector('${selector}').getBoundingClientRect().${side}`);
  expect(await edge('article', 'bottom')).toBeLessThanOrEqual(await edge('.browser', 'top'));
  await look(anna, 'columns');

  await expect(bank.close('a-3')).rejects.toMatchObject({ name: 'TypeError' });
  await anna.sees(/The command 'close' threw a TypeError/);
  expect(await anna.text()).not.toMatch(/works normally/);
  await anna.press('Parts of accounts/a-2');
  await anna.sees(/cents bigint 5/);
  await look(anna, 'columns-unfolded');

  await anna.press('Query');
  await anna.press('Run');
  await anna.sees(/Ann Lee.*JSON/);
  expect(await anna.tab.read(cells)).toEqual(rows.map((row) => row.slice(1)));
  await look(anna, 'columns-query');

  const long = Object.fromEntries([...'abcdefg'].map((name) => [name, `${name} xx`.repeat(30)]));
  for (const id of ['a-1', 'a-2']) await bank.open([id, { ...long, y: 'y'.repeat(90), z: 1 }]);
  await anna.press('State');
  await anna.press('accounts');
  await anna.sees(/1 more field has no column/);
  await look(anna, 'columns-wide');
});

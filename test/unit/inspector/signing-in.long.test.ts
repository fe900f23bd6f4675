// What the page tells a person whose token is refused or limited, in a real browser.
import { execFileSync } from 'node:child_process';
import { afterAll, beforeAll, beforeEach, expect, onTestFinished, test } from 'vitest';
import { Browser, findBrowser } from '../../support/browser/browser.ts';
import { editable, secret } from '../../support/inspector/editing.ts';
import { look, signIn } from '../../support/inspector/visits.ts';

const path = findBrowser();

let browser: Browser;

beforeAll(() => {
  if (path === undefined) return;
  execFileSync('node', ['tools/page/main.js'], { stdio: 'inherit' });
  browser = new Browser(path);
});
afterAll(() => browser?.[Symbol.asyncDispose]());
beforeEach(({ skip }) => skip(path === undefined, 'there is no chromium on this machine'));

test('a forbidden namespace has one refusal, which stays while the page asks again', async () => {
  const { url } = await editable();
  const ben = await signIn(browser, url, 'ben', { namespace: 'secrets' });
  await ben.tab.until(`document.querySelector('.browser .alarm')`);
  await ben.tab.read(`void (window.refusal = document.querySelector('.browser .alarm'))`);
  const lists = () => ben.tab.requests.filter((one) => one.includes('/v1/keys/secrets')).length;
  const before = lists();
  await expect.poll(lists).toBeGreaterThan(before + 1);
  expect(await ben.tab.read('window.refusal.isConnected')).toBe(true);
  expect(await ben.tab.read(`document.querySelectorAll('.browser .alarm').length`)).toBe(1);
  await look(ben, 'forbidden');
});

test('without edit, a reader learns what is needed, and an admin can sign out', async () => {
  const { url } = await editable({ edit: false });
  const visitor = await signIn(browser, url, 'rita');
  await visitor.sees(/refused.*needs an admin's token/);
  await look(visitor, 'reader');
  await visitor.fill('Token', `Bearer ${secret('anna')}`);
  await visitor.enter();
  await visitor.press('Sign out');
  await visitor.sees(/Token Sign in/);
});

test('one page too many says so, and connects when another has closed', async () => {
  const { url } = await editable({ edit: false });
  const others = new AbortController();
  onTestFinished(() => others.abort());
  const request = { headers: { authorization: `Bearer ${secret('anna')}` }, signal: others.signal };
  const streams = await Promise.all(
    Array.from({ length: 16 }, () => fetch(`${url}/inspector/events`, request)),
  );
  const anna = await signIn(browser, url, 'anna', { tab: 'Cluster' });
  await anna.sees(/Too many pages are open/);
  await look(anna, 'too-many');
  await streams[0].body.cancel();
  await anna.sees(/Healthy/);
});

test('an admin who is demoted loses the buttons for writing', async () => {
  const { change, put, url } = await editable();
  await put('limit', '1');
  const anna = await signIn(browser, url, 'anna', { namespace: 'shop' });
  await anna.sees(/Cluster.*New key/);
  change('anna', 'read');
  await anna.sees(/^(?!.*New key).*read only.*limit/);
});

test('an admin sees from any tab that a job fails, and then its error', async () => {
  const { cluster, url } = await editable();
  cluster.every('report', 1000, () => Promise.reject(new Error('no printer')));
  const anna = await signIn(browser, url, 'anna', { tab: 'Cluster' });
  await anna.press('Jobs 1');
  await anna.sees(/failed: no printer/);
  await look(anna, 'failed-job');
});

test('the history opens on the change, and shows types, lifetimes and hidden names', async () => {
  const { cluster, put, url } = await editable();
  const lines = Array.from({ length: 200 }, (_, at) => `line ${at}`).join('\n');
  for (const text of [lines, lines.replace('line 150', 'other')])
    await put('long', text, 'text/plain');
  for (const type of ['application/json', 'text/plain']) await put('ten', '10', type);
  await cluster
    .keys('shop')
    .set('❤\ufe0f \u0645\u06cc\u200c\u0631\u0648\u0645', 1, { ttlMs: 600_000 });
  const anna = await signIn(browser, url, 'anna', { namespace: 'shop', key: 'long' });
  await anna.sees(/147 unchanged lines line 147 .* - line 150 \+ other/);
  await look(anna, 'long-history');
  await anna.tab.read(`location.hash = '#tab=Keys&namespace=shop&key=ten'`);
  await anna.sees(/type has changed: application.json → text.plain/);
  await anna.tab.read(`location.hash = '#tab=Keys&namespace=shop'`);
  await anna.sees(/❤\ufe0f \u0645\u06cc\u200c\u0631\u0648\u0645 1 expires \d{4}-/);
  await anna.press('New key');
  await anna.fill('Namespace', 'shop\u200b');
  await anna.fill('Key', 'checkout');
  await anna.escape();
  await anna.press('Keep editing');
  await anna.fill('Value', '1');
  await anna.press('Review');
  await anna.sees(/Create shop\\u200b.checkout/);
  await look(anna, 'hidden-name');
});

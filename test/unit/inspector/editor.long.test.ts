// The editor of keys in a real browser. Everything is done with the keyboard alone.
import { execFileSync } from 'node:child_process';
import { createHandler } from 'coxswain/http';
import { createInspector } from 'coxswain/inspector';
import { afterAll, beforeAll, beforeEach, expect, onTestFinished, test } from 'vitest';
import { z } from 'zod';
import { Browser, findBrowser } from '../../support/browser/browser.ts';
import { ask, listen, served } from '../../support/http/served.ts';
import { tourCentre } from '../../support/inspector/centre-tour.ts';
import { editable, loseRequest, loseResponse, secret } from '../../support/inspector/editing.ts';
import { tourKeys } from '../../support/inspector/key-tour.ts';
import { confirm, DESK, look, MARKUP, PHONE, signIn } from '../../support/inspector/visits.ts';

const path = findBrowser();

let browser: Browser;

beforeAll(() => {
  if (path === undefined) return;
  execFileSync('node', ['tools/page/main.js'], { stdio: 'inherit' });
  browser = new Browser(path);
});
afterAll(() => browser?.[Symbol.asyncDispose]());
beforeEach(({ skip }) => skip(path === undefined, 'there is no chromium on this machine'));

const visit = (url: string, name: string, place = {}, size = DESK) =>
  signIn(browser, url, name, place, size);

test.each([DESK, PHONE])(
  'a key is created, changed, deleted and rolled back at $width px',
  async (size) => {
    const { get, url } = await editable({ base: '/behind/a-proxy' });
    const key = `ui/../${MARKUP} #100% é`;
    const anna = await visit(url, 'anna', {}, size);
    await anna.press('New key');
    await anna.isAt('Namespace');
    await anna.fill('Namespace', 'shop');
    await anna.fill('Key', key);
    await anna.fill('Value', `{\n  "id": 12345678901234567890\n  "note": "${MARKUP}"\n}`);
    await anna.sees(/Line 2: Expected a comma/);
    await anna.press('Review');
    await anna.isAt('Value');
    await look(anna, 'invalid');
    // The caret is where the comma is missing.
    await anna.tab.type(',');
    await anna.press('Review');
    await anna.sees(/no key → application\/json .*\+ "id": 12345678901234567890, .*may round/);
    await anna.isAt('Reason');
    await anna.enter();
    await anna.sees(/Give a reason/);
    await look(anna, 'create');
    await confirm(anna, MARKUP);
    await anna.sees(/Saved\. Version 1\./);
    const stored = { key, createdBy: 'anna', reason: MARKUP };
    expect((await get(key, '?meta')).json()).toMatchObject(stored);

    await anna.press('Edit');
    await anna.isAt('Value');
    await anna.fill('Value', '{"id": 12345678901234567891}');
    await anna.press('Review');
    await anna.sees(/- "id": 12345678901234567890,.* \+ "id": 12345678901234567891/);
    await confirm(anna, 'next id');
    await anna.sees(/Saved\. From version 1 to 2/);
    await anna.press('Delete');
    await anna.sees(/→ no key - \{/);
    await confirm(anna, 'unused');
    await anna.sees(/Deleted.* 3 \(delete\)/);
    await anna.press('Roll back to version 2');
    await confirm(anna, 'used after all');
    await anna.sees(/Rolled back to version 2.* 4 \(rollback\)/);
    await look(anna, 'history');
    expect((await get(key)).text).toBe('{"id": 12345678901234567891}');
    expect(anna.tab.requests.filter((one) => /0123456789abcdef|keys\.json/.test(one))).toEqual([]);
    expect(
      anna.tab.complaints.filter((one) => !/status of 40[14]|^\[DOM\] Password/.test(one)),
    ).toEqual([]);
  },
);

test.each([DESK, PHONE])('an undo is chosen from the recent changes at $width px', async (size) => {
  const { get, put, url } = await editable();
  await put('limits', '{"cart":50,"perMinute":600}');
  await put('limits', '{"cart":5,"perMinute":600}');
  for (let at = 0; at < 7; at++) await put(`wrong/${at}`, `"value ${at}"`);
  const ben = await visit(url, 'ben', { namespace: 'shop' }, size);
  await ben.sees(/wrong\/6/);
  await look(ben, 'list');
  await ben.press('Undo');
  await ben.sees(/Wrote wrong\/6 .* anna · by hand Wrote wrong\/5/);
  await ben.tab.until(`document.activeElement.type === 'radio'`);
  for (let presses = 0; presses < 7; presses++) await ben.tab.press('ArrowDown', 40);
  await look(ben, 'undo-input');
  await ben.enter();
  await ben.sees(/creates 0 keys, changes 1 and deletes 7.*- "cart": 5, \+ "cart": 50,/);
  await look(ben, 'undo');
  await ben.press('delete wrong/6');
  await ben.sees(/- "value 6"/);
  await ben.fill('Reason', 'wrong import');
  await ben.enter();
  await ben.sees(/8 keys are back at revision \d+\. To take that back/);
  const stored = { value: { cart: 50 }, createdBy: 'ben', reason: 'wrong import' };
  expect((await get('limits', '?meta')).json()).toMatchObject(stored);
});

test.each([DESK, PHONE])('two editors do not overwrite each other at $width px', async (size) => {
  const { get, put, url } = await editable();
  await put('limits', '{"cart":50,"perMinute":600}');
  const ben = await visit(url, 'ben', { namespace: 'shop', key: 'limits' }, size);
  await ben.press('Edit');
  await ben.isAt('Value');
  const typed = '{\n  "cart": 80,\n  "perMinute": 600\n}';
  await ben.fill('Value', typed);
  await ben.press('Review');
  await ben.isAt('Reason');
  await put('limits', '{"cart":50,"perMinute":900}');
  await confirm(ben, 'larger carts');
  await ben.sees(/anna changed this key .*Nothing of yours was saved.* \+ "perMinute": 900/);
  await ben.enter();
  await ben.enter();
  await look(ben, 'conflict');
  expect(await ben.tab.read(`document.querySelector('textarea').value`)).toBe(typed);
  await ben.fill('Value', typed.replace('600', '900'));
  await ben.press('Review');
  await ben.isAt('Reason');
  await look(ben, 'review');
  await ben.enter();
  await ben.sees(/Saved/);
  expect((await get('limits')).text).toBe('{"cart":80,"perMinute":900}');
});

test('keys are imported, exported and deleted', () => tourKeys(browser, DESK));

test('an undo says first that it takes several transactions', async () => {
  const { cluster, curl, put, url } = await editable();
  const { revision } = (await put('kept', '1')).json();
  const shop = cluster.keys('shop');
  await Promise.all(Array.from({ length: 1100 }, (_, at) => shop.set(`wrong/${at}`, at)));
  const ben = await visit(url, 'ben', { namespace: 'shop' });
  await ben.press('Undo');
  await ben.fill('Back to revision', String(revision));
  await ben.enter();
  await ben.sees(/deletes 1 100\. This is too much for one transaction.*And 100 more/);
  await confirm(ben, 'wrong import');
  await ben.sees(/1 100 keys are back/);
  expect((await curl('GET /v1/keys/shop/')).json().keys).toHaveLength(1);
});

test('an undo restores a permanent key after its override has expired', async () => {
  const { cluster, put, url } = await editable();
  const shop = cluster.keys('shop');
  const { revision } = (await put('level', '1')).json();
  await shop.set('level ', 1);
  const lease = await shop.grant(60_000);
  await shop.set('level', 2, { lease });
  await shop.revoke(lease);
  await cluster.live('shop', { schemas: { level: z.number(), 'level ': z.string().optional() } });
  const ben = await visit(url, 'ben', { namespace: 'shop' });
  await ben.sees(/1 with ignored values.*level\\u0020 ignored by readers/);
  await ben.press('Undo');
  await ben.fill('Back to revision', String(revision));
  await ben.enter();
  await confirm(ben, 'override');
  await ben.sees(/2 keys are back/);
  expect((await shop.get('level')).content).toBe(1);
});

test('typed text outlasts Escape, going back, a revoked token and a lost request', async () => {
  const { get, interceptors, put, revoke, url } = await editable();
  await put('k', '1');
  const ben = await visit(url, 'ben', { namespace: 'shop' });
  await ben.press('k');
  await ben.press('Edit');
  await ben.isAt('Value');
  await ben.escape();
  await ben.isAt('Edit');
  await ben.enter();
  await ben.isAt('Value');
  await ben.fill('Value', '2');
  for (let presses = 0; presses < 5; presses++) await ben.escape();
  await ben.sees(/Discard what you have typed/);
  await ben.press('Keep editing');
  const isHeld = `!dispatchEvent(new Event('beforeunload', { cancelable: true }))`;
  expect(await ben.tab.read(isHeld)).toBe(true);
  await ben.tab.read('history.back()');
  await ben.press('Review');
  await ben.isAt('Reason');
  revoke('ben');
  await ben.sees(/This token was refused/);
  await confirm(ben, 'why');
  await ben.sees(/Another token Sign in The token is unknown/);
  await look(ben, 'revoked');
  await ben.fill('Another token', secret('anna'));
  await ben.enter();
  interceptors.push(loseRequest, loseResponse);
  await ben.isAt('Reason');
  await ben.enter();
  await ben.sees(/not known whether this was saved/);
  await look(ben, 'unknown');
  await ben.press('Save');
  await ben.sees(/Cluster Keys .*Saved/);
  expect((await get('k', '?meta')).json()).toMatchObject({
    value: 2,
    version: 2,
    createdBy: 'anna',
  });
  expect(await ben.tab.read(isHeld)).toBe(false);
});

test('whoever is not an admin sees only their keys, and a reader has no buttons', async () => {
  const { curl, put, url } = await editable();
  for (const value of '12') await put('k', value);
  await curl('PUT /v1/keys/vault/k', '1');
  const ben = await visit(url, 'ben', { tab: 'Cluster' });
  await ben.sees(/shop/);
  expect(await ben.text()).not.toMatch(/vault|Cluster|Locks|Healthy/);
  await ben.press('Sign out');
  await expect
    .poll(() => ben.text(), { timeout: 20_000 })
    .toMatch(/Token Sign in If no token .* prints one\.$/);
  const rita = await visit(url, 'rita', { namespace: 'shop', key: 'k' });
  await rita.sees(/rita \(read only\).*From version 1 to 2/);
  expect(await rita.text()).not.toMatch(/Edit|Delete|Roll back/);
  await (await visit(url, 'nobody')).sees(/This token was refused/);
});

test('a deleted key is found by its name, and times show their zone', async () => {
  const { curl, put, url } = await editable();
  await put('gone', '1');
  await curl('DELETE /v1/keys/shop/gone');
  const anna = await visit(url, 'anna', { namespace: 'shop' });
  await anna.tab.setTimeZone('Asia/Kolkata');
  await anna.fill('Prefix', 'gone');
  await anna.press('gone');
  await anna.sees(/\d\d:\d\d:\d\d UTC\+05:30 anna by hand 1 .*Roll back/);
  await anna.press('Cluster');
  await anna.sees(/ago \d\d:\d\d:\d\d UTC\+05:30/);
});

test('without the option edit, an admin gets no editor, and the page never asks /v1/', async () => {
  const { put, url } = await editable({ edit: false });
  await put('k', '1');
  const anna = await visit(url, 'anna', { namespace: 'shop', key: 'k' });
  await anna.sees(/Values are hidden/);
  expect(await anna.text()).not.toMatch(/Edit|Delete|token/);
  expect(anna.tab.requests.filter((one) => one.includes('/v1/'))).toEqual([]);
});

test('the token in access opens an inspector of your own, but does not let it edit', async () => {
  const { cluster, leader } = await served();
  const machine = cluster.machine('a');
  const api = createHandler({ node: leader, machine, token: secret('api') });
  const access = { token: secret('page') };
  const inspector = createInspector({ nodes: [leader], keys: machine, access, edit: '/api/v1' });
  onTestFinished(() => inspector.close());
  const { url } = await listen((request, response) => {
    if (!request.url.startsWith('/api/')) return inspector(request, response);
    request.url = request.url.slice('/api'.length);
    return api(request, response);
  });
  await ask(url, 'PUT /api/v1/keys/shop/k', { token: secret('api'), body: '"a secret"' });
  const visitor = await visit(url, 'page', { namespace: 'shop' });
  await visitor.sees(/To edit keys, enter a token.*Values are hidden/);
  await look(visitor, 'sign-in');
  expect(await visitor.text()).not.toMatch(/New key|a secret/);
  await visitor.fill('To edit keys, enter a token', secret('api'));
  await visitor.enter();
  await visitor.sees(/Cluster Keys .*New key.*a secret/);
});

test.each([DESK, PHONE])('a token with grants searches, promotes and undoes at $width px', (size) =>
  tourCentre(browser, size),
);

test('a page without the editor lists changes, and searches in names', async () => {
  const { put, url } = await editable({ edit: false });
  await put('pay.timeoutMs', '1');
  await put('pool', '1');
  const anna = await visit(url, 'anna', { namespace: 'shop', search: 'timeout' });
  await anna.sees(/^(?!.*pool).*pay\.timeoutMs/);
  await anna.press('Changes');
  await anna.sees(/anna shop pool by hand.*pay\.timeoutMs/);
});

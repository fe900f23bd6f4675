// The tabs for sites, databases and alerts in a real browser.
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { createMemoryCluster, type MemoryCluster } from 'coxswain';
import { createInspector, type InspectorOptions } from 'coxswain/inspector';
import { KvClient, KvMachine } from 'coxswain/kv';
import { AlertManager, SyncMonitor } from 'coxswain/monitor';
import type { ConflictStore } from 'coxswain/sync';
import { afterAll, afterEach, beforeAll, beforeEach, expect, test } from 'vitest';
import { Browser, findBrowser, type Tab } from '../../support/browser/browser.ts';
import { Recorder } from '../../support/cluster/recorder.ts';

const path = findBrowser();
const DESK = { width: 1360, height: 860 };
const MARKUP = '<img src=x onerror=alert(1)>';

let browser: Browser;
let cluster: MemoryCluster<string, number, void, readonly string[]>;
let lateness: number;
const ends: (() => unknown)[] = [];

beforeAll(() => {
  if (path === undefined) return;
  execFileSync('node', ['tools/page/main.js'], { stdio: 'inherit' });
  browser = new Browser(path);
});
afterAll(() => browser?.[Symbol.asyncDispose]());

beforeEach(async ({ skip }) => {
  skip(path === undefined, 'there is no chromium on this machine');
  cluster = await createMemoryCluster({ stateMachine: () => new Recorder() });
  ends.push(() => cluster.close());
  lateness = 20;
});
afterEach(async () => {
  for (const end of ends.splice(0).reverse()) await end();
});

async function serve(options: Partial<InspectorOptions> = {}): Promise<string> {
  const inspector = createInspector({ nodes: () => cluster.nodes, access: () => true, ...options });
  const server = createServer(inspector).listen(0, '127.0.0.1');
  await once(server, 'listening');
  ends.push(async () => {
    await inspector.close();
    server.closeAllConnections();
    server.close();
  });
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
}

/** Everything that the page can show, with markup wherever somebody else has written the text. */
function everything(): Partial<InspectorOptions> {
  const sync = new SyncMonitor();
  for (const kind of ['site', 'database'] as const) {
    sync.recordStart(kind, { peer: `${MARKUP} ${kind}`, direction: 'pull', kind });
    sync.recordProgress(kind, { cursor: 1, target: 9, reason: MARKUP });
    sync.recordError(kind, MARKUP, new Error(MARKUP));
  }
  const side = { key: MARKUP, content: MARKUP.repeat(99), stamp: { dot: { site: MARKUP } } };
  const list = async function* () {
    yield { openedAt: 0, conflict: { source: side, target: side, key: MARKUP } };
  } as unknown as ConflictStore<unknown>['list'];
  const rule = { name: 'late', metric: 'lateness', when: '>', threshold: 10 } as const;
  const alerts = new AlertManager({
    rules: [{ ...rule, severity: 'warning', advice: MARKUP }],
    sources: [{ read: () => [['lateness', lateness, MARKUP]] }],
    everyMs: 50,
  });
  ends.push(() => alerts.close());
  return { sync, conflicts: { list }, alerts };
}

const says = (tab: Tab, words: RegExp) => {
  return tab.until(`${words}.test((document.body?.innerText ?? '').replace(/\\s+/g, ' '))`);
};

test('a page without sites, databases and alerts has no tabs', async () => {
  const tab = await browser.open(await serve({ sync: new SyncMonitor() }), DESK);
  await says(tab, /Healthy/);
  expect(await tab.read(`document.querySelector('nav')`)).toBeNull();
});

test('an alert is counted on its tab, which is reached by keyboard, until it ends', async () => {
  const tab = await browser.open(await serve(everything()), DESK);
  await says(tab, /Cluster Sites 2 Databases 1 Alerts 1/);
  await tab.read(`document.querySelector('nav a:last-child').focus()`);
  await tab.press('Enter', 13);
  await says(tab, /late Now 20; it fires when lateness > 10/);
  expect(await tab.read('location.hash')).toBe('#tab=Alerts');
  lateness = 1;
  await says(tab, /Databases 1 Alerts No alert is active.* ended after/);
  // Whoever gets the link sees the same tab.
  const other = await browser.open(await tab.read('location.href'), DESK);
  await says(other, /No alert is active/);
});

test.each(['Sites', 'Databases', 'Alerts'])(
  '%s shows markup as text on a telephone',
  async (name) => {
    const url = await serve(everything());
    const tab = await browser.open(`${url}#tab=${name}`, { width: 390, height: 800 });
    await says(tab, name === 'Sites' ? /Open conflicts.*onerror/ : /onerror/);
    expect(await tab.read(`document.querySelectorAll('img').length`)).toBe(0);
    expect(await tab.read('document.documentElement.scrollWidth')).toBeLessThanOrEqual(390);
    expect(tab.complaints).toEqual([]);
  },
);

test('the tab for sites shows a check and a task on a telephone, with markup as text', async () => {
  const sync = new SyncMonitor();
  const missing = [{ namespace: 'shop', key: MARKUP + 'x'.repeat(500) }];
  const none = { mismatch: [], extra: [], isTruncated: false, repaired: 0 };
  sync.recordCheck({ site: 'us', equal: false, missing, ...none });
  const task = { id: 'task-1', site: 'us', from: 0, cursor: 1, target: 4, failures: 9 };
  sync.followTasks(() => [
    { ...task, direction: 'pull', state: 'failed', reason: MARKUP, updatedAt: 0 },
  ]);
  const tab = await browser.open(`${await serve({ sync })}#tab=Sites`, { width: 390, height: 800 });
  await says(tab, /Sites 2 us: 1 key differs.*onerror.*task-1: failed.*onerror.*25 %/);
  expect(await tab.read(`document.querySelector('progress').value`)).toBe(0.25);
  expect(await tab.read(`document.querySelectorAll('img').length`)).toBe(0);
  expect(await tab.read('document.documentElement.scrollWidth')).toBeLessThanOrEqual(390);
  expect(tab.complaints).toEqual([]);
});

test('a tab says so when its process has ended', async () => {
  const url = await serve(everything());
  const tab = await browser.open(`${url}#tab=Databases`, DESK);
  await says(tab, /retrying/);
  await ends.pop()?.();
  await says(tab, /Old data Last heard .*retrying/);
});

async function storedKeys() {
  const store = await createMemoryCluster({ size: 1, stateMachine: () => KvMachine.create() });
  ends.push(() => store.close());
  const proposer = await store.leader();
  await expect.poll(() => proposer.status().machineUpgrade).toBeUndefined();
  const client = (namespace: string) => new KvClient({ proposer, namespace, by: MARKUP });
  return { keys: store.machine('a') as KvMachine, proposer, client };
}

const click = (tab: Tab, text: string) =>
  tab.read(`[...document.querySelectorAll('a')]
    .find((a) => (a.ariaLabel ?? a.innerText).trim() === ${JSON.stringify(text)}).click()`);

test('a visitor finds a key by its prefix, and compares any two of its versions', async () => {
  const { client, keys } = await storedKeys();
  const [shop, name] = [client('shop'), 'z&key=#% +/é'];
  await Promise.all(Array.from({ length: 60 }, (_, at) => shop.set(`item${100 + at}`, at)));
  for (const limit of [1, 2, 3]) await shop.set(name, { limit, region: 'eu' });
  const tab = await browser.open(`${await serve({ keys, showValues: true })}#tab=Keys`, DESK);
  await says(tab, /shop 61/);
  await click(tab, 'shop');
  await says(tab, /item149 .*Next page/);
  await click(tab, 'Next page');
  await says(tab, /By item150 .*First page/);
  await tab.read(`{ const input = document.querySelector('[type=search]');
    input.value = 'z&'; input.dispatchEvent(new Event('input')); }`);
  await says(tab, /By z&key/);
  await click(tab, name);
  await says(tab, /version 2 to 3\. \{ - "limit": 2, \+ "limit": 3, "region"/);
  await click(tab, 'Compare from version 1');
  await says(tab, /version 1 to 3\. \{ - "limit": 1, \+ "limit": 3,/);
  await shop.delete(name);
  await says(tab, /version 1 to 4\. .* \+ \(deleted\)/);
  expect(tab.complaints).toEqual([]);
});

test('keys, values and locks show markup as text on a telephone', async () => {
  const { client, keys, proposer } = await storedKeys();
  await client(MARKUP).set(MARKUP, MARKUP.repeat(99), { reason: MARKUP });
  for (const claim of ['first', 'second']) {
    const about = `${claim} ${MARKUP}`;
    await proposer.propose({ type: 'acquire', lock: MARKUP, claim, about, ttlMs: 6e4, wait: true });
  }
  const url = await serve({ keys, showValues: true });
  const tab = await browser.open(`${url}#tab=Keys`, { width: 390, height: 800 });
  const shows = async (words: RegExp) => {
    await says(tab, words);
    expect(await tab.read(`document.querySelectorAll('img').length`)).toBe(0);
    expect(await tab.read('document.documentElement.scrollWidth')).toBeLessThanOrEqual(390);
  };
  await shows(/onerror/);
  await click(tab, MARKUP);
  await shows(/onerror.*…/);
  await click(tab, MARKUP);
  await shows(/Version 1\. "<img/);
  await click(tab, 'Locks');
  await shows(/first <img.* token \d+ second <img/);
  expect(tab.complaints).toEqual([]);
});

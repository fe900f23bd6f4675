// The page in a real browser, over a real cluster that loses its leader and then its majority.
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { createMemoryCluster, type MemoryCluster, type NodeStatus } from 'coxswain';
import { createInspector, type InspectedNode, type InspectorOptions } from 'coxswain/inspector';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { freePorts } from '../../../tools/sim/free-ports.ts';
import { Browser, findBrowser, type Tab } from '../../support/browser/browser.ts';
import { Recorder } from '../../support/cluster/recorder.ts';

const path = findBrowser();
const DESK = { width: 1360, height: 860 };
const MARKUP = '<img src=x onerror=alert(1)>';

let browser: Browser;
let cluster: MemoryCluster<string, number, void, readonly string[]>;
const ends: (() => unknown)[] = [];

beforeAll(() => {
  if (path === undefined) return;
  execFileSync('node', ['tools/page/main.js'], { stdio: 'inherit' });
  browser = new Browser(path);
});
afterAll(() => browser?.[Symbol.asyncDispose]());

beforeEach(async ({ skip }) => {
  skip(path === undefined, 'there is no chromium on this machine');
  const stateMachine = () => new Recorder();
  cluster = await createMemoryCluster({ stateMachine, size: 3, electionTimeoutMs: [600, 1200] });
  ends.push(() => cluster.close());
  await (await cluster.leader()).propose('one');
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
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

const says = (tab: Tab, words: RegExp) => {
  const text = `(document.querySelector('.verdict')?.textContent ?? '').replace(/\\s+/g, ' ')`;
  return tab.until(`${words}.test(${text})`);
};

describe('the page of the inspector', () => {
  test('follows the loss of leader and majority, and contacts no other host', async () => {
    const url = await serve();
    const tab = await browser.open(`${url}/`, DESK);
    await says(tab, /Healthy/);
    const first = (await cluster.leader()).id;
    await cluster.stop(first);
    await says(tab, new RegExp(`${first} is (down|silent).*writes continue`));
    await cluster.stop((await cluster.leader()).id);
    await says(tab, /No leader.*1 of 3 voters is up; 2 are needed.*Start 1 of/);
    await cluster.start(first);
    await says(tab, /writes continue, with 2 of 3 voters/);
    expect(tab.complaints).toEqual([]);
    expect([...new Set(tab.requests.map((asked) => new URL(asked).origin))]).toEqual([url]);
  });

  test('can be used with the keyboard alone, and confirms each action', async () => {
    const done: string[] = [];
    const run = async (id: string) => void done.push(id);
    const url = await serve({ actions: [{ name: 'Restart', run }] });
    const tab = await browser.open(`${url}/#member=b`, DESK);
    await tab.until(`document.querySelector('.actions button') !== null`);
    await tab.read(`document.querySelector('.dot').focus()`);
    await tab.press('Enter', 13);
    await tab.until(`document.querySelector('.detail dd').textContent === 'a'`);
    expect(await tab.read('location.hash')).toBe('#member=a');
    await tab.read(`document.querySelector('.actions button').focus()`);
    await tab.press('Enter', 13);
    await tab.until(`document.activeElement.textContent === 'Press again: Restart a'`);
    expect(done).toEqual([]);
    await tab.press('Enter', 13);
    await tab.until(`document.querySelector('.feed').textContent.includes('Restart')`);
    expect(done).toEqual(['a']);
  });

  test('shows markup in the id of a member as text', async () => {
    const node = await cluster.leader();
    const named = (status: NodeStatus) => ({ ...status, id: MARKUP, voters: [MARKUP, 'x'] });
    const marked: InspectedNode = {
      id: MARKUP,
      status: () => named(node.status()),
      metrics: () => node.metrics(),
      on: node.on.bind(node),
      off: node.off.bind(node),
    };
    const tab = await browser.open(`${await serve({ nodes: [marked] })}/`, DESK);
    await tab.until(`document.querySelector('.lanes b')?.textContent === '${MARKUP}'`);
    expect(await tab.read(`document.querySelectorAll('img').length`)).toBe(0);
    expect(tab.complaints).toEqual([]);
  });

  test('asks for the token, and keeps it out of every address', async () => {
    const token = 'a-token-of-this-test';
    const tab = await browser.open(`${await serve({ access: { token } })}/`, DESK);
    await tab.until(`document.querySelector('header ~ .door') !== null`);
    await tab.read(`document.querySelector('#token').value = '${token}'`);
    await tab.read(`document.querySelector('.door button').click()`);
    await says(tab, /Healthy/);
    expect(tab.requests.filter((asked) => asked.includes(token))).toEqual([]);
  });

  test('says that a token is wrong, and accepts none that a browser cannot send', async () => {
    const token = 'a-token-of-this-test';
    const tab = await browser.open(`${await serve({ access: { token } })}/`, DESK);
    await tab.until(`document.querySelector('header ~ .door') !== null`);
    const enter = (text: string) => {
      return tab.read(`document.querySelector('#token').value = '${text}';
        document.querySelector('.door button').click()`);
    };
    await enter('5 €');
    expect(await tab.read('sessionStorage.length')).toBe(0);
    await enter('another');
    await tab.until(`document.querySelector('.door').innerText.includes('was refused')`);
    await enter(token);
    await says(tab, /Healthy/);
  });

  test('claims neither a missing leader nor a rate when it reaches no member', async () => {
    const tab = await browser.open(`${await serve()}/`, DESK);
    await says(tab, /Healthy/);
    await ends.pop()?.();
    await says(tab, /No data/);
    expect(await tab.read(`document.querySelector('.ring').textContent`)).not.toMatch(/no leader/);
    expect(await tab.read(`document.querySelector('.chart b').textContent`)).toBe('?');
  });

  test('does not chart how far a member is behind that was removed', async () => {
    const node = await cluster.leader();
    const status = { ...node.status(), id: 'removed', running: false };
    const removed: InspectedNode = {
      id: 'removed',
      status: () => status,
      metrics: () => node.metrics(),
      on: node.on.bind(node),
      off: node.off.bind(node),
    };
    await Promise.all(Array.from({ length: 400 }, () => node.propose('more')));
    for (const each of cluster.nodes) await each.read(undefined);
    const tab = await browser.open(`${await serve({ nodes: [...cluster.nodes, removed] })}/`, DESK);
    await tab.until(`document.querySelector('.chart:last-child .line') !== null`);
    expect(await tab.read(`document.querySelector('.chart:last-child .most').innerText`)).toBe(
      '10',
    );
  });

  test('ends its stream in a tab that was opened in the background', async () => {
    const inspector = createInspector({ nodes: cluster.nodes, access: () => true });
    const server = createServer(inspector).listen(0, '127.0.0.1');
    ends.push(() => inspector.close().then(() => server.close()));
    const stream = new Promise<ServerResponse>((resolve) => {
      server.on('request', ({ url }, response) => url === '/events' && resolve(response));
    });
    await once(server, 'listening');
    const { port } = server.address() as AddressInfo;
    const closed = stream.then((response) => once(response, 'close'));
    const unseen = `Object.defineProperty(document, 'hidden', { value: true })`;
    const tab = await browser.open(`http://127.0.0.1:${port}/`, DESK, unseen);
    await closed;
    expect(tab.requests.filter((asked) => asked.endsWith('/events'))).toHaveLength(1);
  });

  test('fits a telephone', async () => {
    const tab = await browser.open(`${await serve()}/`, { width: 390, height: 800 });
    await says(tab, /Healthy/);
    expect(await tab.read('document.documentElement.scrollWidth')).toBeLessThanOrEqual(390);
  });

  test.each(['light', 'dark'])('has enough contrast in %s', async (scheme) => {
    const tab = await browser.open(`${await serve()}/`, DESK);
    await tab.emulate({ 'prefers-color-scheme': scheme });
    await says(tab, /Healthy/);
    const texts = ['ink', 'soft', 'good', 'warn', 'bad', 't0', 't1', 't2', 't3'];
    const pairs = [
      ...texts.map((text) => [text, 'card']),
      ...['good', 'warn', 'bad'].map((tone) => [tone, `${tone}-page`]),
      ['soft', 'page'],
      ['soft', 'faint'],
    ];
    const ratios: Readonly<Record<string, number>> = await tab.read(`(${contrasts})(
      ${JSON.stringify(pairs)})`);
    expect(Object.entries(ratios).filter(([, ratio]) => ratio < 4.5)).toEqual([]);
    expect(Object.keys(ratios)).toHaveLength(pairs.length);
  });
});

describe('a page over several servers', () => {
  /** An inspector for each member, at an address of its own, as in processes of their own. */
  async function serveEach(access: InspectorOptions['access'] = () => true) {
    const { ids } = cluster;
    const ports = await freePorts(ids.length);
    const servers = new Map(
      ids.map((id, at) => [id, createServer().listen(ports[at], '127.0.0.1')]),
    );
    await Promise.all([...servers.values()].map((server) => once(server, 'listening')));
    const urls = new Map(
      [...servers].map(([id, server]) => {
        return [id, `http://127.0.0.1:${(server.address() as AddressInfo).port}/`];
      }),
    );
    const end = (id: string) => {
      servers.get(id)?.closeAllConnections();
      servers.get(id)?.close();
    };
    for (const id of ids) {
      const members = Object.fromEntries(urls);
      const inspector = createInspector({ nodes: [cluster.node(id)], members, access });
      servers.get(id)?.on('request', inspector);
      ends.push(() => inspector.close().then(() => end(id)));
    }
    return { end, urls };
  }
  const stateOf = (id: string) => {
    const rows = `[...document.querySelectorAll('.lanes tbody tr')]`;
    const row = `${rows}.find((row) => row.querySelector('b').textContent === '${id}')`;
    return `${row}?.querySelector('.state').textContent`;
  };

  test('keeps working when the process that served it is killed', async () => {
    const { end, urls } = await serveEach();
    const first = (await cluster.leader()).id;
    const tab = await browser.open(urls.get(first) ?? '', DESK);
    await says(tab, /Healthy/);
    await tab.until(`document.querySelectorAll('.lanes tr:not(.unheard) .tail').length === 3`);
    end(first);
    await cluster.stop(first);
    await says(tab, new RegExp(`${first} is (down|silent).*writes continue, with 2 of 3 voters`));
    const next = (await cluster.leader()).id;
    await tab.until(`${stateOf(next)} === 'leader'`);
  });

  test('distinguishes a member that only the browser has lost from one that is down', async () => {
    const { end, urls } = await serveEach({ token: 'a-token-of-this-test' });
    const { id: leader } = await cluster.leader();
    const other = cluster.ids.find((id) => id !== leader) ?? '';
    const tab = await browser.open(urls.get(leader) ?? '', DESK);
    await tab.until(`document.querySelector('header ~ .door') !== null`);
    await tab.read(`document.querySelector('#token').value = 'a-token-of-this-test'`);
    await tab.read(`document.querySelector('.door button').click()`);
    await tab.until(`document.querySelectorAll('.lanes tr:not(.unheard) .tail').length === 3`);
    end(other);
    await says(tab, new RegExp(`${other} cannot be reached from here`));
    await cluster.stop(other);
    await says(tab, new RegExp(`${other} is down`));
  });
});

/** Runs in the page. Contrast as WCAG 2 defines it. */
const contrasts = `(pairs) => {
  const probe = document.body.appendChild(document.createElement('i'));
  const light = (name) => {
    probe.style.color = 'var(--' + name + ')';
    const parts = getComputedStyle(probe).color.match(/[\\d.]+/g).slice(0, 3).map((part) => {
      const share = part / 255;
      return share <= 0.04045 ? share / 12.92 : ((share + 0.055) / 1.055) ** 2.4;
    });
    return 0.2126 * parts[0] + 0.7152 * parts[1] + 0.0722 * parts[2] + 0.05;
  };
  return Object.fromEntries(pairs.map(([one, other]) => {
    const [a, b] = [light(one), light(other)];
    return [one + ' on ' + other, Math.max(a, b) / Math.min(a, b)];
  }));
}`;

// The site of `npm run docs`, as a browser opens it without a server. TypeDoc takes as long as a
// build, so `.ci/run` leaves its check to this file, which is part of a share.
import { spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { Browser, findBrowser, type Tab } from '../support/browser/browser.ts';

const PHONE = { width: 390, height: 850 };
const site = mkdtempSync(join(tmpdir(), 'coxswain-site-'));
const pages = new Map<string, string>();

beforeAll(() => {
  const args = ['run', '-s', 'docs', '--', '--out', site, '--logLevel', 'Warn'];
  const { status, stderr } = spawnSync('npm', args, { encoding: 'utf8' });
  // TypeDoc fails for a broken anchor, and for a type that is not exported.
  expect(status, stderr).toBe(0);
  for (const name of readdirSync(site, { recursive: true, encoding: 'utf8' })) {
    if (/^(?!media).*\.html$/.test(name)) pages.set(name, readFileSync(join(site, name), 'utf8'));
  }
}, 600_000);

afterAll(() => rmSync(site, { recursive: true, force: true }));

test('every link of the site leads to one of its files, and none to Markdown', () => {
  const links = [...pages].flatMap(([name, html]) =>
    (html.match(/(?<= (?:href|src)=")[^"#:]+(?=["#])/g) ?? []).map((to) => join(dirname(name), to)),
  );
  const targets = [...new Set(links)];
  expect(targets).toContain('media/playground.html');
  expect(targets).toContain('examples/01-memory-cluster/main.ts.html');
  expect(targets.filter((to) => /(\.md|\/)$/.test(to) || !existsSync(join(site, to)))).toEqual([]);
});

describe('the site on a phone', () => {
  const program = findBrowser();
  let browser: Browser;

  beforeAll(() => {
    if (program !== undefined) browser = new Browser(program);
  });
  afterAll(() => browser?.[Symbol.asyncDispose]());
  beforeEach(({ skip }) => skip(program === undefined, 'there is no chromium on this machine'));

  async function open(name: string): Promise<Tab> {
    const tab = await browser.open(pathToFileURL(join(site, name)).href, PHONE);
    await tab.until(`document.querySelector('#tsd-nav-container a')`);
    return tab;
  }

  test.each([
    ['Kubernetes', './guide/production.html'],
    ['shutdown', './guide/web-service.html'],
    ['ERR_NO_LEADER', './reference/errors.html'],
    ['openCluster', './functions/coxswain_cluster.openCluster.html'],
  ])('a search for %s has %s among its first three results', async (word, page) => {
    const tab = await open('index.html');
    await tab.read(`document.querySelector('#tsd-search-trigger').click()`);
    // The status says that the index is being prepared, until that is done.
    await tab.until(`document.querySelector('#tsd-search-status').textContent === ''`);
    await tab.type(word);
    const links = `[...document.querySelectorAll('#tsd-search-results a')].slice(0, 3)`;
    const results = () => tab.read(`${links}.map((link) => link.getAttribute('href'))`);
    await expect.poll(results).toContain(page);
  });

  test('every diagram is drawn without a network, and its page fits the screen', async () => {
    const names = [...pages.keys()].filter((name) => pages.get(name).includes('class="mermaid"'));
    expect(names).toContain('concepts/how-it-works.html');
    for (const name of names) {
      const tab = await open(name);
      const undrawn = '.mermaid:not(:has(> svg:not([aria-roledescription=error])))';
      const count = () => tab.read(`document.querySelectorAll('${undrawn}').length`);
      await expect.poll(count, { message: name }).toBe(0);
      expect(tab.requests.filter((url) => url.startsWith('http'))).toEqual([]);
      expect(await tab.read('document.documentElement.scrollWidth'), name).toBe(PHONE.width);
    }
  });
});

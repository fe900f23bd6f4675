// The playground as people get it: a file that a browser opens without a server.
import { pathToFileURL } from 'node:url';
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { writeRun } from '../../../src/testkit/playground/address.ts';
import { TALES } from '../../../src/testkit/playground/tales.ts';
import { Browser, findBrowser, type Tab } from '../../support/browser/browser.ts';
import { look } from '../../support/inspector/visits.ts';

const path = findBrowser();
const FILE = pathToFileURL('docs/playground.html').href;
const DESK = { width: 1360, height: 860 };
const SPLIT = '#seed=1&acts=6000.write.leader-9000.cut+off.leader-9200.write.old&at=10000';

let browser: Browser;

beforeAll(() => {
  if (path !== undefined) browser = new Browser(path);
});
afterAll(() => browser?.[Symbol.asyncDispose]());
beforeEach(({ skip }) => skip(path === undefined, 'there is no chromium on this machine'));

const time = `parseFloat(document.querySelector('.now').textContent)`;
const open = async (hash = '', size = DESK): Promise<Tab> => {
  const tab = await browser.open(FILE + hash, size);
  await tab.until(`document.querySelector('.now') !== null`);
  return tab;
};
const press = async (tab: Tab, text: string): Promise<void> => {
  const button = `[...document.querySelectorAll('button')].find((each) => {
    return each.textContent.trim() === '${text}';
  })`;
  await tab.until(`${button} !== undefined`);
  await tab.read(`${button}.focus()`);
  await tab.press('Enter', 13);
};

describe('docs/playground.html', () => {
  test('is self-contained, and requests no other file', async () => {
    const tab = await open();
    await tab.until(`${time} > 0.5`);
    expect(await tab.read(`document.querySelector('header a')`)).toBeNull();
    expect(tab.requests).toEqual([FILE]);
    expect(tab.complaints).toEqual([]);
  });

  test('plays all stories for a visitor who only presses Next', async () => {
    const tab = await open();
    const seen = new Set<string>();
    const scene = `document.querySelector('.scene span').textContent.trim()`;
    for (let last = ''; !last.startsWith('Here you decide');) {
      last = await tab.read<string>(scene);
      seen.add(last);
      await tab.read(`document.querySelector('.scene button')?.click()`);
    }
    const told = TALES.flatMap(({ scenes }) => scenes.map(({ text }) => text));
    expect([...seen].slice(0, -1)).toEqual([...new Set(told)]);
    expect(tab.complaints).toEqual([]);
  });

  test('goes back with the keyboard, and what is done there makes another future', async () => {
    const tab = await open(SPLIT);
    await tab.until(`document.querySelectorAll('.tail .open').length > 0`);
    expect(await tab.read(time)).toBe(10);
    await tab.read(`document.querySelector('.time input').focus()`);
    await tab.press('Home', 36);
    await tab.until(`${time} === 0`);
    expect(await tab.read(`document.querySelectorAll('.tail .open').length`)).toBe(0);
    await press(tab, 'Forward');
    await tab.read(`document.querySelector('.dot').focus()`);
    await tab.press('Enter', 13);
    await press(tab, 'Stop a');
    await tab.until(`location.hash.includes('acts=101.stop.a')`);
    expect(await tab.read('document.activeElement.textContent')).toBe('Start a');
    expect(tab.complaints).toEqual([]);
  });

  test('shows another run when its address changes, and says what is wrong there', async () => {
    const tab = await open(SPLIT);
    await tab.read(`location.hash = '#seed=1&acts=5.explode.a'`);
    await tab.until(`document.querySelector('.scene').textContent.includes('5.explode.a')`);
    await tab.read(`location.hash = '#seed=4&at=3000'`);
    await tab.until(`${time} === 3`);
    const scene = await tab.read(`document.querySelector('.scene').textContent`);
    expect(scene).not.toContain('explode');
  });

  test('marks members that are cut off, and has the buttons that the banner asks for', async () => {
    const acts = [
      ['stop', 'a'],
      ['cut off', 'b'],
      ['cut off', 'c'],
    ];
    const run = acts.map(([name, member], at) => ({ atMs: 8000 + at, name, member }));
    const tab = await open(writeRun({ seed: 1, acts: run, atMs: 25_000 }));
    await look({ tab }, 'playground-cut');
    const verdict = await tab.read(`document.querySelector('.verdict').innerText`);
    expect(verdict).toMatch(/b and c are cut off.*2 of 5.*Connect b and c, or start a/s);
    expect(await tab.read(`document.querySelectorAll('.dot.cut-off').length`)).toBe(2);
    await press(tab, 'Start a');
    await press(tab, 'Connect b');
    await tab.until(`/start.a.*connect.b/.test(location.hash)`);
  });

  test('fits a telephone, with the members on the first screen', async () => {
    const tab = await open('', { width: 390, height: 800 });
    expect(await tab.read('document.documentElement.scrollWidth')).toBeLessThanOrEqual(390);
    const end = await tab.read(`document.querySelector('.ring').getBoundingClientRect().bottom`);
    expect(end).toBeLessThanOrEqual(800);
  });
});

// The tabs for machines and keys in a real browser, also with a million entries and with odd data.
import { execFileSync } from 'node:child_process';
import { utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { LargeMap } from 'coxswain';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { Browser, findBrowser } from '../../support/browser/browser.ts';
import { Visitor } from '../../support/browser/visitor.ts';
import { damageable } from '../../support/cluster/damageable.ts';
import { Office } from '../../support/cluster/office.ts';
import { listen } from '../../support/http/served.ts';
import { loseRequest, loseResponse, secret } from '../../support/inspector/editing.ts';
import { tourKeys } from '../../support/inspector/key-tour.ts';
import { tourMachines } from '../../support/inspector/machine-tour.ts';
import { editableOffice } from '../../support/inspector/office.ts';
import { confirm, DESK, look, MARKUP, PHONE, signIn } from '../../support/inspector/visits.ts';
import { tempFolder } from '../../support/open-cluster/members.ts';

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
  signIn(browser, url, name, { tab: 'Machines', ...place }, size);
const goTo = ({ tab }: Visitor, path: string) =>
  tab.read(`location.hash = '${new URLSearchParams({ tab: 'Machines', path })}'`);

/** `grow` changes the state on the sole member, because no command could log so much. */
async function grown(grow: (state) => void) {
  const { machine, state } = damageable(Office);
  const member = await editableOffice({ machines: { office: machine, [MARKUP]: Office } });
  await member.office.put(['count', 1]);
  grow(state());
  await member.office.put(['count', 1]);
  return member;
}

test.each([DESK, PHONE])('a machine is browsed, searched and corrected at $width px', (size) =>
  tourMachines(browser, size),
);

test('keys are imported, exported and deleted on a phone', () => tourKeys(browser, PHONE));

test('of a million entries, the page holds one page, and finds any of them', async () => {
  const { read, url } = await grown((state) => {
    state.notes = new LargeMap();
    for (let at = 0; at < 1e6; at++) state.notes.set(`n${at}x`, { at });
  });
  const anna = await visit(url, 'anna', { path: 'notes' });
  await anna.sees(/LargeMap \(1 000 000\).*Page 1/);
  await anna.press('Next page');
  const elements = () => anna.tab.read<number>(`document.querySelectorAll('*').length`);
  await anna.sees(/Page 2/);
  const before = await elements();
  for (let page = 3; page <= 20; page++) {
    await anna.enter();
    await anna.sees(new RegExp(`Page ${page} `));
  }
  expect(await elements()).toBe(before);
  await look(anna, 'million');
  await anna.fill('Search for', 'n999998');
  await anna.enter();
  await anna.sees(/Search Key at n999998x 999998 Edit Delete Read at/);
  await anna.fill('Search for', 'n765432x');
  await anna.enter();
  await anna.press('Edit notes/n765432x');
  await anna.fill('Value', '{"at":1}');
  await anna.press('Review');
  await confirm(anna, 'one of many');
  await anna.sees(/Saved as patch 1.*n765432x 1 Edit/);
  expect(await read('notes/n765432x')).toBe('{"at":1}');
}, 180_000);

test.each([DESK, PHONE])(
  'odd data stays text, or is shown in part, at $width px',
  async (size) => {
    const { read, url } = await grown((state) => {
      const shared = { n: 1 };
      const odd = JSON.parse(
        '{"__proto__":{"a":1},"":2,"a/b~":3,"\\u0000\\n\\u202e":"\\u202e\\u0007"}',
      );
      state.odd = Object.assign(odd, {
        [MARKUP]: MARKUP,
        ['k'.repeat(3000)]: 1,
        twins: [shared, shared],
      });
      state.ring = { name: 'ring' };
      state.ring.self = state.ring;
      state.long = 'x'.repeat(50e6);
      state.bookings.set('huge', { text: 'y'.repeat(600_000) });
      state.deep = { end: true };
      for (let level = 0; level < 500; level++) state.deep = { d: state.deep };
    });
    const anna = await visit(url, 'anna', { path: 'odd' }, size);
    await anna.press('Parts of odd/__proto__');
    await anna.sees(
      /__proto__ .*a number 1.*"" number.*\\u0000\\n\\u202e string "\\u202e\\u0007".*onerror/,
    );
    await look(anna, 'odd');
    await anna.press('Edit odd/__proto__/a');
    await anna.fill('Value', '2');
    await anna.press('Review');
    await confirm(anna, 'odd');
    await anna.sees(/Saved as patch 1/);
    expect([await read('odd/__proto__'), await anna.tab.read('({}).a')]).toEqual([
      '{"a":2}',
      undefined,
    ]);
    await anna.press('Edit odd/twins');
    await anna.fill('Value', '[{"n":2},{"$same":"0"}]');
    await anna.press('Review');
    await anna.sees(/an object that occurs twice/);
    await anna.escape();
    await anna.press('Discard');

    await goTo(anna, 'ring/self/self');
    await anna.sees(/name string "ring".*self object \(2\).*\$same/);
    await goTo(anna, '');
    await anna.press('Edit long');
    await anna.sees(/must name the whole old value, but long takes more than/);
    await anna.escape();
    await anna.press('long');
    await anna.sees(/50 000 000 characters.*Shown in part: long takes more than.*Page 1/);
    await anna.press('Next page');
    await anna.sees(/Page 2/);
    await look(anna, 'long');
    expect((await anna.text()).length).toBeLessThan(60_000);
    await goTo(anna, 'bookings');
    await anna.sees(/huge unread.*bookings\/huge takes more than/);
    await goTo(anna, 'deep');
    await anna.sees(/Shown in part: deep\/d\/d.* is 100 levels further down/);
    await goTo(anna, `deep${'/d'.repeat(500)}`);
    await anna.sees(/office \/ … \/ d .*end boolean true/);
    await look(anna, 'deep');
    await goTo(anna, 'nowhere');
    await anna.sees(/Nowhere does not exist/i);
    await anna.press(MARKUP);
    await anna.sees(/count number 1/);
    await look(anna, 'two-machines');
  },
  180_000,
);

test('a patch outlasts a conflict and a lost request, and says when it is not known', async () => {
  const { interceptors, office, read, url } = await editableOffice();
  const anna = await visit(url, 'anna');
  await anna.press('Edit count');
  await anna.fill('Value', '2');
  await anna.press('Review');
  await anna.isAt('Reason');
  await office.put(['count', 7]);
  await confirm(anna, 'why');
  await anna.sees(/The value has changed\. Nothing of yours was saved.*- 1 \+ 7/);
  await look(anna, 'patch-conflict');
  await anna.press('Review');
  await anna.isAt('Reason');
  interceptors.push(loseRequest, loseResponse);
  await anna.enter();
  await anna.sees(/not known whether this was saved/);
  await anna.press('Save');
  await anna.sees(/Saved as patch 1/);
  expect(await read('count')).toBe('2');
});

test('an import outlasts a cancelled file picker, and reads a corrected file', async () => {
  const { url } = await editableOffice();
  const file = join(tempFolder(), 'in.json');
  writeFileSync(file, '{"a":,}');
  utimesSync(file, 1, 1);
  const anna = await signIn(browser, url, 'anna', { namespace: 'shop' });
  const field = `document.querySelector('[type=file]')`;
  await anna.press('Import');
  await anna.isAt('File');
  await anna.tab.read(`${field}.dispatchEvent(new Event('cancel', { bubbles: true }))`);
  expect(await anna.text()).toMatch(/Import a file/);
  await anna.tab.chooseFile(file);
  await anna.press('Preview');
  await anna.sees(/invalid JSON/);
  writeFileSync(file, '{"a":1}');
  await anna.press('Preview');
  await anna.sees(/Choose it again/);
  await anna.tab.read(`${field}.focus()`);
  await anna.tab.chooseFile(file);
  await anna.press('Preview');
  await anna.sees(/creates 1 key/);
});

test('the second click of a double click does not confirm a new difference', async () => {
  const { office, read, url } = await editableOffice();
  await office.put(['queue', new Map([['next', 'a']])]);
  const anna = await visit(url, 'anna', { path: 'queue' });
  const button = `document.querySelector('dialog .primary')`;
  const click = (detail: number) =>
    anna.tab.read(`${button}.dispatchEvent(new MouseEvent('click', {
      detail: ${detail}, bubbles: true, cancelable: true })), ${button}.innerText`);
  await anna.press('Delete queue/next');
  await anna.fill('Reason', 'why');
  await office.put(['queue', new Map([['next', 'b']])]);
  expect(await click(1)).toBe('Wait…');
  await anna.sees(/The value has changed.*Reason Delete Cancel/);
  expect(await click(2)).toBe('Delete');
  expect(await read('queue/next')).toBe('"b"');
});

test('a search for the beginning of a number in an index says how to find it', async () => {
  const { url } = await grown((state) => {
    state.rows = new LargeMap([['r', { seat: 12 }]], { indexes: { seat: { fields: ['seat'] } } });
  });
  const anna = await visit(url, 'anna', { path: 'rows', index: 'seat' });
  await anna.fill('Search for', '12');
  await anna.enter();
  await anna.sees(/For a number, use equals/);
  await anna.choose('Match', 1);
  await anna.press('Search');
  await anna.sees(/Key seat r 12/);
});

test('a page from another origin changes nothing, even with the token', async () => {
  const { read, url } = await editableOffice();
  const other = await listen((_, response) => response.end('<!doctype html><p>Elsewhere'));
  const visitor = new Visitor(await browser.open(other.url, DESK));
  await visitor.sees(/Elsewhere/);
  const body = '{"path":"count","old":1,"value":2,"reason":"x"}';
  const headers = { authorization: `Bearer ${secret('anna')}` };
  for (const mode of ['cors', 'no-cors']) {
    const request = JSON.stringify({ method: 'POST', mode, headers, body });
    const target = `${url}/v1/machine-data/office/patches`;
    await visitor.tab.read(`fetch('${target}', ${request}).then(() => 1, () => 0)`);
  }
  expect(visitor.tab.requests.filter((one) => one.endsWith('/patches'))).not.toEqual([]);
  expect(await read('count')).toBe('1');
});

test('the data leaves the page when its token is revoked', async () => {
  const { revoke, url } = await editableOffice();
  const anna = await visit(url, 'anna');
  await anna.sees(/vips/);
  revoke('anna');
  await anna.sees(/This token was refused/);
  expect(await anna.text()).not.toMatch(/vips/);
});

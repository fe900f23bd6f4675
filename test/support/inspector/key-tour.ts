// An admin imports, exports and deletes keys, with the keyboard alone.
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import type { Browser } from '../browser/browser.ts';
import { tempFolder } from '../open-cluster/members.ts';
import { editable } from './editing.ts';
import { confirm, look, MARKUP, PHONE, signIn } from './visits.ts';

export async function tourKeys(browser: Browser, size): Promise<void> {
  const { cluster, get, put, url } = await editable();
  await cluster.node.propose({ type: 'skip', to: 1_900_000_000_000 });
  await put('limits.cart', '5');
  await put('old', '1');
  const folder = tempFolder();
  await browser.call('Browser.setDownloadBehavior', { behavior: 'allow', downloadPath: folder });
  writeFileSync(join(folder, 'in.yml'), `limits: { cart: 50, day: 9 }\n__proto__: "${MARKUP}"\n`);
  const anna = await signIn(browser, url, 'anna', { namespace: 'shop' }, size);
  await anna.press('Import');
  await anna.isAt('File');
  await look(anna, 'import-input');
  await anna.tab.chooseFile(join(folder, 'in.yml'));
  await anna.check('Delete keys that the file lacks');
  await anna.press('Preview');
  await anna.sees(/creates 2 keys, changes 1 and deletes 1.*- 5 \+ 50.*__proto__.*onerror/);
  await look(anna, 'import');
  expect((await get('limits.cart')).text).toBe('5');
  await confirm(anna, 'new limits');
  await anna.sees(/Imported: 2 keys created, 1 changed and 1 deleted.*1900000000\d{3}/);
  await look(anna, 'imported');
  const isWhole = `[...document.querySelectorAll('td[data-name=Revision]')].every((cell) =>
    cell.scrollWidth <= cell.clientWidth && getComputedStyle(cell).whiteSpace === 'nowrap')`;
  expect(await anna.tab.read(isWhole)).toBe(true);
  expect(await anna.tab.read(`document.querySelector('header').offsetHeight`)).toBe(56);

  await anna.fill('Prefix', 'limits.');
  await anna.press('Export');
  await look(anna, 'export');
  await anna.press('Download');
  await anna.sees(/Exported as shop\.json/);
  await expect.poll(() => existsSync(join(folder, 'shop.json')), { timeout: 20_000 }).toBe(true);
  expect(JSON.parse(readFileSync(join(folder, 'shop.json'), 'utf8'))).toEqual({ cart: 50, day: 9 });
  await anna.press('Delete these keys');
  await anna.sees(/Delete shop\/limits\.… This deletes 2 keys/);
  await look(anna, 'delete-prefix');
  await confirm(anna, 'unused');
  await anna.sees(/2 keys are deleted.*__proto__/);
  await anna.press('Delete namespace');
  await confirm(anna, 'closed');
  await anna.sees(/1 key is deleted.*No keys were found/);
  if (size === PHONE) await anna.press('Menu');
  await look(anna, 'menu');
  await anna.press('Sign out');
  await expect
    .poll(() => anna.text(), { timeout: 20_000 })
    .toMatch(/Token Sign in If no token .* prints one\.$/);
}

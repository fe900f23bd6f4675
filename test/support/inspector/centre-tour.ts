// A developer, whose token writes `dev.*` and reads `prod.*`, searches, promotes and undoes.
import { expect } from 'vitest';
import { z } from 'zod';
import type { Browser } from '../browser/browser.ts';
import { editable } from './editing.ts';
import { look, MARKUP, signIn } from './visits.ts';

export async function tourCentre(browser: Browser, size): Promise<void> {
  const { cluster, curl, url } = await editable();
  const stored = { 'db.host': 'dev', 'db.password': 'hunter2', 'pay.timeoutMs': 10, beta: false };
  for (const namespace of ['dev.shop', 'prod.shop', 'payroll']) {
    await curl(`POST /v1/import/${namespace}?reason=launch`, JSON.stringify(stored));
  }
  const keys = async () => (await curl('GET /v1/export/dev.shop')).json();
  await cluster.live('dev.shop', { name: MARKUP, schemas: { 'pay.timeoutMs': z.number() } });
  const gina = await signIn(browser, url, 'gina', { namespace: 'prod.shop' }, size);
  await gina.sees(/db\.password.*••••••/);
  expect(await gina.text()).not.toMatch(/hunter2|New key|Import/);
  await gina.press('Show db.password');
  await gina.sees(/hunter2/);
  await gina.press('Namespaces');
  await gina.press('dev.shop');
  await gina.sees(/1 reader: up to date.*db\.password/);
  expect(await gina.text()).not.toContain('hunter2');
  await look(gina, 'centre-keys');

  await gina.fill('Search', 'TIMEOUT');
  await gina.sees(/^(?!.*(db\.host|Delete namespace)).*pay\.timeoutMs/);
  await gina.press('pay.timeoutMs');
  await gina.press('Edit');
  await gina.fill('Value', '"20"');
  await gina.press('Review');
  await gina.isAt('Change the type');
  await gina.fill('Reason', MARKUP);
  await gina.enter();
  await gina.sees(/Agree to the change of type.*a number becomes a string/);
  await look(gina, 'centre-type');
  expect(await keys()).toEqual(stored);
  await gina.check('Change the type');
  await gina.press('Save');
  await gina.sees(/Saved/);
  await gina.press('1 reader: 1 with ignored values');
  await gina.sees(/onerror.*ignores values.*pay\.timeoutMs/);
  await look(gina, 'centre-readers');

  await gina.press('dev.shop');
  await gina.press('Import');
  const file = { beta: 'true', db: { host: 'test', hostname: 'new', password: 'swordfish' } };
  await gina.fill('Or paste its text', JSON.stringify(file));
  await gina.press('Preview');
  await gina.sees(/changes 3 .*'beta' changes from a boolean to a string/);
  await gina.check('Include db.host');
  await gina.check('Include db.password');
  await look(gina, 'centre-import');
  await gina.check('Include beta');
  await gina.sees(/creates 1 key, changes 0 /);
  expect(await gina.text()).not.toMatch(/swordfish|Change the type/);
  await gina.fill('Reason', 'promotion');
  await gina.enter();
  await gina.sees(/Imported: 1 key created, 0 changed/);
  expect(await keys()).toEqual({ ...stored, 'pay.timeoutMs': '20', 'db.hostname': 'new' });

  await gina.press('Changes');
  await gina.sees(/gina.*db\.hostname.*promotion.*onerror.*anna.*prod\.shop/);
  expect((await gina.text()).match(/Undo|payroll/g)).toEqual(['Undo', 'Undo', 'Undo']);
  await look(gina, 'centre-changes');
  const { revision } = await cluster.keys('dev.shop').get('pay.timeoutMs');
  await gina.press(`Undo dev.shop to revision ${revision - 1}`);
  await gina.press('Review');
  await gina.fill('Reason', 'a mistake');
  await gina.enter();
  await gina.sees(/2 keys are back/);
  expect(await keys()).toEqual(stored);
}

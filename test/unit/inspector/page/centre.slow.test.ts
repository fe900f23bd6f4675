// The search, the list of changes and the choice of imported keys, without a browser.
import { proposeWrites } from 'coxswain/kv';
import { expect, test } from 'vitest';
import { listChanges } from '../../../../src/inspector/page/data/list-changes.ts';
import { loadKeysView } from '../../../../src/inspector/page/edit/api-views.ts';
import { loseResponse } from '../../../support/inspector/editing.ts';
import { page } from '../../../support/inspector/edits.ts';

const names = Array.from({ length: 1200 }, (_, at) => `a.rather.long.name.${1000 + at}`);
const text = JSON.stringify(Object.fromEntries(names.map((name) => [name, 1])));

test('the pages of a search have each match once, with and without the editor', async () => {
  const { api, curl } = await page();
  await curl('POST /v1/import/shop', text);
  for (const load of [
    (place) => loadKeysView(api, place),
    async (place) => (await curl(`GET /inspector/keys.json?${place}`)).json(),
  ]) {
    const place = new URLSearchParams({ namespace: 'shop', search: '21' });
    const found = [];
    for (let view = await load(place); ; view = await load(place)) {
      found.push(...view.items.map(({ key }) => key));
      if (view.next === undefined) break;
      place.set('after', view.next);
    }
    expect(found).toEqual(names.filter((name) => name.includes('21')));
  }
});

test('hundreds of keys stay unchecked through a conflict and a lost response', async () => {
  const { curl, interceptors, preview, put } = await page();
  const edit = await preview({ text });
  const wanted = names.filter((_, at) => at % 3 === 0);
  edit.include(edit.keys, false);
  expect(edit.changesNothing).toBe(true);
  edit.include(wanted, true);
  await put(names[300], '"text"');
  await edit.advance();
  expect(edit.problem).toContain('changed after the comparison');
  await edit.advance();
  expect(edit.problem).toContain('Agree to the change of type');
  edit.hasConsent = true;
  interceptors.push(loseResponse);
  await edit.advance();
  expect(edit.result).toContain('399 keys created, 1 changed');
  expect(Object.keys((await curl('GET /v1/export/shop')).json())).toEqual(wanted);
});

test('a page of changes does not end between the namespaces of one transaction', async () => {
  const { cluster, curl, put } = await page();
  await put('first', '1');
  const content = Buffer.from('1');
  const writes = names.slice(0, 30).map((namespace) => ({ namespace, key: 'x', content }));
  await proposeWrites(cluster.proposer, { writes });
  const read = async (from = 1e9) => (await curl(`GET /v1/changes?revision=${from}`)).json();
  const { changes, next } = await listChanges(read, undefined);
  expect(changes).toHaveLength(30);
  expect((await listChanges(read, next)).changes).toMatchObject([{ keys: ['first'] }]);
});

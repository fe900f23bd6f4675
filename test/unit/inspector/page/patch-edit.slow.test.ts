import { expect, test, vi } from 'vitest';
import { NO_SEARCH, StateBranch } from '../../../../src/inspector/page/machines/state-branch.ts';
import { typeChanges } from '../../../../src/inspector/page/machines/typed-values.ts';
import { loseRequest, loseResponse } from '../../../support/inspector/editing.ts';
import { editableOffice } from '../../../support/inspector/office.ts';

test('a patch whose request or response is lost deletes one of two equal items', async () => {
  const { api, begin, interceptors, office, read } = await editableOffice();
  await office.put(['twins', [1, 1, 1]]);
  const sent = vi.spyOn(api, 'patch');
  const edit = await begin({ kind: 'delete', path: 'twins/0' });
  interceptors.push(loseRequest, loseResponse);
  await edit.advance();
  expect(edit).toMatchObject({ result: '', isUncertain: true });
  await edit.advance();
  expect(edit).toMatchObject({ result: 'Saved as patch 1.', isUncertain: false });
  // The first request arrives after all.
  const [[first]] = sent.mock.calls;
  expect(first.version).toBe(1);
  await expect(api.patch(first)).rejects.toMatchObject({ code: 'ERR_CONDITION' });
  expect(await read('twins')).toBe('[1,1]');
});

test('a lost request that arrives late is found, and its item is not added again', async () => {
  const { api, begin, interceptors, read } = await editableOffice();
  const sent = vi.spyOn(api, 'patch');
  const edit = await begin({ kind: 'add', path: 'bookings/4711/tags' }, '"c"');
  interceptors.push(loseRequest);
  await edit.advance();
  await api.patch(sent.mock.calls[0][0]);
  edit.step = 'input';
  await edit.advance();
  expect(edit.result).toMatch(/^Saved as patch 1/);
  expect(await read('bookings/4711/tags')).toBe('["a","b","c"]');
});

test('another patch with the same author and reason does not pass for a lost one', async () => {
  const { begin, interceptors, read } = await editableOffice();
  const edit = await begin({ kind: 'set', path: 'count' }, '2');
  await (await begin({ kind: 'add', path: '' }, '2', { key: 'other' })).advance();
  interceptors.push(loseRequest);
  await edit.advance();
  expect(edit).toMatchObject({
    result: '',
    isUncertain: false,
    problem: expect.stringMatching(/came first/),
  });
  await edit.advance();
  expect([edit.result, await read('count')]).toEqual(['Saved as patch 2.', '2']);
});

test('a value that a command has changed is shown again, and the typed text stays', async () => {
  const { begin, office, read } = await editableOffice();
  const edit = await begin({ kind: 'set', path: 'count' }, '2');
  await office.put(['count', 7]);
  await edit.advance();
  const kept = { step: 'input', old: '7', overtaken: { value: '1' }, draft: { text: '2' } };
  expect(edit).toMatchObject(kept);
  expect(await read('count')).toBe('7');
});

test('an undo of a value that has changed since is refused, and says why', async () => {
  const { api, begin, office, read } = await editableOffice();
  await (await begin({ kind: 'set', path: 'count' }, '2')).advance();
  await office.put(['count', 7]);
  const [patch] = (await api.patches({})).entries;
  const edit = await begin({ kind: 'undo', path: 'count', patch });
  await edit.advance();
  expect([edit.result, edit.isUncertain, await read('count')]).toEqual(['', false, '7']);
  expect(edit.problem).toMatch(/changed since patch 1.*It is now 7\./);
});

test('a refusal that begins with a path does not change its case', async () => {
  const { begin } = await editableOffice();
  const twice = await begin({ kind: 'add', path: 'seats' }, '"ben"', { key: '12' });
  await twice.advance();
  expect(twice.problem).toBe('seats/~=12 exists.');
  expect((await begin({ kind: 'set', path: 'gone/x' })).problem).toMatch(/^gone does not exist/);
});

test('a change of type needs consent, which does not outlast another review', async () => {
  const { begin, read } = await editableOffice();
  const edit = await begin({ kind: 'set', path: 'bookings/4711/cents' }, '90');
  expect(edit.changedTypes).toEqual(['bookings/4711/cents: bigint → number']);
  Object.assign(edit, { hasConsent: true, step: 'input', draft: { format: 'json', text: 'null' } });
  await edit.advance();
  await edit.advance();
  expect(await read('bookings/4711/cents')).toBe('{"$bigint":"900"}');
  edit.hasConsent = true;
  await edit.advance();
  expect(await read('bookings/4711/cents')).toBe('null');
  // Only the member sees this one.
  const keys = await begin({ kind: 'set', path: 'seats' }, '{"$map":[["12","ann"]]}');
  await keys.advance();
  expect([keys.result, keys.changedTypes.length]).toEqual(['', 1]);
});

test('all changes of type are listed, also below __proto__ and in a map', () => {
  const old = '{"__proto__":{"$map":[[1,"a"]]},"a/b":[{"$date":null}],"n":{"$number":"NaN"}}';
  const value = '{"__proto__":{"$map":[[1,2]]},"a/b":["today"],"n":1,"new":1}';
  expect(typeChanges(old, value, 'x')).toEqual([
    'x/__proto__/~=1: string → number',
    'x/a~1b/0: Date → string',
  ]);
});

test('keys are added with their type, and a long number is refused and not rounded', async () => {
  const { begin, read } = await editableOffice();
  const add = async (path, text, fields = {}) => {
    const edit = await begin({ kind: 'add', path }, text, fields);
    await edit.advance();
    return edit;
  };
  await add('seats', '"ben"', { key: '13' });
  await add('vips', '"a/b"');
  await add('bookings', '{"value":{"old":1}}', { key: '\n' });
  expect((await add('vips', '1')).problem).toMatch(/type/);
  expect((await add('', '12345678901234567891', { key: 'n' })).problem).toMatch(/exactly/);
  expect(await Promise.all(['seats', 'vips', 'bookings/~="\\n"'].map(read))).toEqual([
    '{"$map":[[12,"ann"],[13,"ben"]]}',
    '{"$set":["ann","a/b"]}',
    '{"value":{"old":1}}',
  ]);
});

test('a search reads past empty pages, and the tree drops what it no longer shows', async () => {
  const { api, office } = await editableOffice();
  await office.put(['wide', new Set(Array.from({ length: 21_000 }, (_, at) => `${at}x`))]);
  await office.fill(60);
  const search = new StateBranch(api, 'wide', { ...NO_SEARCH, text: '20999' }, () => undefined);
  await search.reload();
  expect(search.page.entries.map(({ key }) => key)).toEqual(['20999x']);
  const notes = new StateBranch(api, 'notes', NO_SEARCH, () => undefined);
  await notes.reload();
  const first = notes.page.entries;
  await notes.toggle(first[0].path);
  await notes.forward();
  expect([notes.number, notes.unfolded.size, notes.page.entries.length]).toEqual([2, 0, 25]);
  await notes.back();
  expect(notes.page.entries).toEqual(first);
});

test('a row is not edited once another item has taken its position', async () => {
  const { api, begin, office, read } = await editableOffice();
  const orders = (...ids) => office.put(['orders', ids.map((id) => ({ id, paid: false }))]);
  await orders(1, 2);
  const { guard } = await api.state({ path: 'orders/0' });
  const intent = { kind: 'set', path: 'orders/0/paid', guard };
  const open = await begin(intent, 'true');
  await orders(2, 1);
  await open.advance();
  for (const edit of [open, await begin(intent)]) expect(edit.problem).toMatch(/has moved/);
  await orders(1, 2);
  await (await begin(intent, 'true')).advance();
  expect(await read('orders')).toBe('[{"id":1,"paid":true},{"id":2,"paid":false}]');
});

test.each([
  [{ kind: 'set', path: 'count' }, '12345678901234567890', /exactly/],
  [{ kind: 'set', path: 'count' }, '{"a":1,"a":2}', /occurs twice/],
  [{ kind: 'add', path: '' }, '1', /Name a key/],
])('the patch %o with %s does not reach the review', async (intent, text, problem) => {
  const edit = await (await editableOffice()).begin(intent, text);
  expect(edit).toMatchObject({ step: 'input', problem: expect.stringMatching(problem) });
});

import { describe, expect, test } from 'vitest';
import { loseRequest, loseResponse } from '../../../support/inspector/editing.ts';
import { page } from '../../../support/inspector/edits.ts';

const numbered = (count: number) =>
  JSON.stringify(Object.fromEntries(Array.from({ length: count }, (_, at) => [`k${at}`, at])));

describe('the list of recent changes', () => {
  test('has only the changes of its prefix, in pages without a gap', async () => {
    const { changes, curl, put } = await page();
    for (let at = 0; at < 25; at++) {
      await put(`a/${at}`, '1');
      await put(`b/${at}`, '1');
    }
    await curl('PUT /v1/keys/shopping/a/x', '1');
    const undo = await changes('a/');
    const first = undo.changes;
    await undo.turnTo(undo.next);
    const keys = [...first, ...undo.changes].flatMap((change) => change.keys);
    expect(keys).toEqual(Array.from({ length: 25 }, (_, at) => `a/${24 - at}`));
    expect([first.length, undo.next]).toEqual([20, undefined]);
    await undo.setPrefix('c/');
    expect([undo.changes, undo.revision]).toEqual([[], '']);
  });

  test('shows an import in several transactions as one change, and undoes all of it', async () => {
    const { changes, curl, put } = await page();
    await put('kept', '1');
    await curl('POST /v1/import/shop?reason=big', numbered(2100));
    const undo = await changes();
    expect(undo.changes).toMatchObject([
      { written: 2100, deleted: 0, createdBy: 'anna', reason: 'big' },
      { written: 1, keys: ['kept'] },
    ]);
    await undo.advance();
    await undo.advance();
    expect((await curl('GET /v1/keys/shop/')).json().keys).toHaveLength(1);
  });

  test('ends where the history ends, and a request searches only a part of the log', async () => {
    const { changes, cluster, curl, put } = await page();
    const { revision } = (await put('compacted', '1')).json();
    await put('kept', '1');
    await cluster.node.propose({ type: 'compact', revision });
    await curl('POST /v1/import/shop', numbered(9500));
    const { changes: listed, next } = (await curl('GET /v1/changes/shop')).json();
    expect([listed.length < 11, next > revision]).toEqual([true, true]);
    expect((await changes()).changes.map(({ written }) => written)).toEqual([9500, 1]);
    for (const path of ['shop?limit=0', 'shop?limit=101', 'shop/key', 'shop?before=1']) {
      expect((await curl(`GET /v1/changes/${path}`)).status, path).toBe(400);
    }
  });
});

describe('an import', () => {
  test('writes nothing if a key was written after its preview, and shows that key', async () => {
    const { get, preview, put } = await page();
    const edit = await preview({ text: '{"a":1}', deletesMissing: true });
    await put('late', '1');
    await edit.advance();
    expect([edit.result, (await get('a')).status, (await get('late')).status]).toEqual([
      '',
      404,
      200,
    ]);
    expect(edit.reviewed.plan.changes).toContainEqual({ key: 'late', action: 'delete' });
    await edit.advance();
    expect([(await get('a')).status, (await get('late')).status]).toEqual([200, 404]);
  });

  test.each([
    ['refused', []],
    ['lost', [loseRequest]],
  ])('that was %s does not claim a key that somebody else has created', async (_, losses) => {
    const { get, interceptors, preview, put } = await page();
    const edit = await preview({ text: '{"a":1}', overwrites: false });
    await put('a', '99');
    interceptors.push(...losses);
    await edit.advance();
    expect([edit.result, (await get('a')).text]).toEqual(['', '99']);
    expect(edit.reviewed.plan.warnings).toEqual([expect.stringMatching(/1 key keeps.*: a\./)]);
  });

  test('previews the values that it would write, and names those that it keeps', async () => {
    const { preview, put } = await page();
    await put('a', '1');
    const text = 'a: 2\nb: { $base64: AAE= }\nc: { $value: { value: [1] } }';
    const { reviewed } = await preview({ format: 'yaml', text, overwrites: false });
    expect(reviewed.plan.warnings).toEqual([expect.stringMatching(/1 key keeps.*: a\./)]);
    expect(reviewed.differences.get('b')[1].bytes).toEqual(Uint8Array.of(0, 1));
    expect(reviewed.differences.get('c')[1].text).toBe('{"value":[1]}');
  });

  test('names the line of a mistake, and does not read a file that is too long', async () => {
    const { curl, preview } = await page();
    expect((await preview({ text: '{\n"a": }' })).problem).toMatch(/line 2/);
    const file = { name: 'a.json', size: 50e6 };
    expect((await preview({ file })).problem).toMatch(/128 KiB.*coxswain import/);
    expect((await curl('POST /v1/import/shop?preview', '{"a":1}')).status).toBe(400);
  });

  test('tells a lost request from a lost response', async () => {
    const { get, interceptors, preview } = await page();
    const edit = await preview({ text: '{"a":1}' });
    interceptors.push(loseRequest, loseResponse);
    await edit.advance();
    expect(edit).toMatchObject({ result: '', isUncertain: true });
    await edit.advance();
    expect(edit).toMatchObject({ result: expect.stringMatching(/1 key created/) });
    expect((await get('a', '?meta')).json()).toMatchObject({ version: 1, reason: 'a & b' });
  });
});

test('a deletion spares other prefixes, and a key that its review did not show', async () => {
  const { deletion, get, put } = await page();
  for (const key of ['a/1', 'b/1']) await put(key, '1');
  const edit = await deletion('a/');
  await put('a/late', '1');
  await edit.advance();
  expect([edit.result, (await get('a/late')).status]).toEqual(['', 200]);
  await edit.advance();
  expect(edit.result).toMatch(/^2 keys are deleted/);
  expect([(await get('a/1')).status, (await get('b/1')).status]).toEqual([404, 200]);
});

test('a deletion that somebody else has done first does not offer to undo their work', async () => {
  const { curl, deletion, put } = await page();
  await put('a/1', '1');
  const edit = await deletion('a/');
  await curl('DELETE /v1/keys/shop/a/1');
  await edit.advance();
  expect(edit).toMatchObject({ result: '', changesNothing: true, isUncertain: false });
  expect(edit.problem).toMatch(/changed after the comparison/);
});

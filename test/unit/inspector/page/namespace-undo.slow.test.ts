import { describe, expect, test } from 'vitest';
import { loseRequest, loseResponse } from '../../../support/inspector/editing.ts';
import { page } from '../../../support/inspector/edits.ts';

describe('the undo of a namespace', () => {
  async function changed(options = {}) {
    const member = await page(options);
    await member.put('a/changed', '1');
    const { revision } = (await member.put('a/deleted', '1')).json();
    await member.put('a/changed', '12345678901234567890');
    await member.curl('DELETE /v1/keys/shop/a/deleted');
    await member.put('b/new', '1');
    const keys = async () =>
      (await member.curl('GET /v1/keys/shop/'))
        .json()
        .keys.map(({ key }) => key)
        .join();
    return { ...member, revision, keys };
  }

  test('shows both sides of each key, and names the revision that takes it back', async () => {
    const { keys, revision, undo } = await changed();
    const edit = await undo(revision);
    const sides = [...edit.reviewed.differences].map(([key, both]) => [
      key,
      ...both.map((one) => one?.text),
    ]);
    expect(sides.sort()).toEqual([
      ['a/changed', '12345678901234567890', '1'],
      ['a/deleted', undefined, '1'],
      ['b/new', '1', undefined],
    ]);
    expect(await keys()).toBe('a/changed,b/new');
    await edit.advance();
    expect(await keys()).toBe('a/changed,a/deleted');
    await (await undo(/undo to revision (\d+)/.exec(edit.result)[1])).advance();
    expect(await keys()).toBe('a/changed,b/new');
  });

  test('compares again if one of its keys was written, but not for another prefix', async () => {
    const { keys, put, revision, undo } = await changed();
    const edit = await undo(revision, 'a/');
    await put('a/late', '1');
    await edit.advance();
    expect([edit.result, edit.reviewed.plan.deleted]).toEqual(['', 1]);
    expect(await keys()).toBe('a/changed,a/late,b/new');
    await put('b/new', '2');
    await edit.advance();
    expect(await keys()).toBe('a/changed,a/deleted,b/new');
  });

  test('tells a lost request from a lost response', async () => {
    const { interceptors, revision, undo } = await changed();
    const edit = await undo(revision);
    interceptors.push(loseRequest, loseResponse);
    await edit.advance();
    expect(edit).toMatchObject({ result: '', isUncertain: true });
    await edit.advance();
    expect(edit).toMatchObject({ result: expect.stringMatching(/^3 keys/), isUncertain: false });
  });

  test('names the revision before its first attempt, if that wrote some keys', async () => {
    const { curl, interceptors, keys, revision, undo } = await changed();
    const edit = await undo(revision);
    interceptors.push(async (request, response, pass) => {
      await curl('DELETE /v1/keys/shop/b/new');
      loseRequest(request, response, pass);
    });
    await edit.advance();
    await edit.advance();
    await (await undo(/undo to revision (\d+)/.exec(edit.result)[1])).advance();
    expect(await keys()).toBe('a/changed,b/new');
  });

  test('explains a revision that is mistyped, in the future, or compacted', async () => {
    const { cluster, revision, undo } = await changed();
    await cluster.node.propose({ type: 'compact', revision: revision + 2 });
    for (const [typed, words] of [
      ['', /whole/],
      ['1e1', /whole/],
      [999, /not exist yet/],
      [revision, /revision/i],
    ]) {
      expect(await undo(typed)).toMatchObject({
        step: 'input',
        problem: expect.stringMatching(words),
      });
    }
  });
});

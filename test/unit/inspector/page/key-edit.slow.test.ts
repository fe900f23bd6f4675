import { describe, expect, test } from 'vitest';
import { loseRequest, loseResponse } from '../../../support/inspector/editing.ts';
import { page } from '../../../support/inspector/edits.ts';

describe('the edit of a key', () => {
  test('creates, changes, deletes and rolls back keys with odd names', async () => {
    const { begin, get, reviewed } = await page();
    const names = ['a/b/', '/a//b', '../x', 'a/./b', '%2F%', '#a?b=c&d', ' a+b\u00a0', 'a@b:c,$'];
    for (const key of [...names, 'create', '配置😀', '<img src=x>', 'a\\b\n', '__proto__']) {
      await (await reviewed('create', key, () => '1')).advance();
      await (await reviewed('change', key, () => '2')).advance();
      await (await begin('delete', key)).advance();
      expect((await get(key)).status, key).toBe(404);
      await (await begin('rollback', key, { version: 1 })).advance();
      const stored = { key, version: 4, value: 1, createdBy: 'ben', reason: 'a & b' };
      expect((await get(key, '?meta')).json()).toMatchObject(stored);
    }
  });

  test('sends nothing for a name that a URL would turn into that of the namespace', async () => {
    const { api, interceptors } = await page();
    interceptors.push(loseRequest);
    for (const key of ['', '.', '..', '\ud800']) {
      const send = async () => api.delete({ namespace: 'shop', key }, { reason: 'r', revision: 1 });
      await expect(send()).rejects.toThrow('A URL cannot hold');
    }
    expect(interceptors).toHaveLength(1);
  });

  test.each([
    ['long numbers', 'application/json', '{"z":12345678901234567890,"1":1.0,"a":"old  \\n"}'],
    ['indented JSON', 'application/json', '{\r\n\t"a" : "old"\r\n}\r\n'],
    ['CRLF and a BOM', 'text/x-java-properties', '\ufeff# é\r\na=\r\nb=old\\n \r\n'],
    ['YAML', 'application/yaml', 'a: old\n\n'],
  ])('changes nothing but what was typed in %s', async (_, type, text) => {
    const { get, put, reviewed } = await page();
    await put('k', text, type);
    expect((await reviewed('change', 'k')).changesNothing).toBe(true);
    const edit = await reviewed('change', 'k', (old) =>
      old.replace(/\r/g, '').replace('old', 'new'),
    );
    await edit.advance();
    const { headers, text: stored } = await get('k');
    expect([headers['content-type'], stored]).toEqual([type, text.replace('old', 'new')]);
  });

  test('keeps text as text, also if it is empty or looks like JSON', async () => {
    const { get, put, reviewed } = await page();
    await put('k', 'words', 'text/plain;charset=UTF-8');
    for (const text of ['123', '']) {
      await (await reviewed('change', 'k', () => text)).advance();
      expect((await get('k', '?meta')).json()).toMatchObject({ text });
    }
  });

  test('edits bytes as base64', async () => {
    const { get, put, reviewed } = await page();
    await put('k', Buffer.of(0xff, 0), 'image/png');
    await (await reviewed('change', 'k', (text) => text.replace('/wA=', '/wE='))).advance();
    expect((await get('k', '?meta')).json()).toMatchObject({
      base64: '/wE=',
      contentType: 'image/png',
    });
  });

  test('shows long JSON on few lines, and saves only what was typed', async () => {
    const { get, put, reviewed } = await page();
    const text = JSON.stringify(Array.from({ length: 3000 }, (_, id) => ({ id, name: ` ${id}` })));
    await put('k', text);
    const edit = await reviewed('change', 'k', (old) => old.replace('" 2999"', '"last"'));
    expect(edit.draft.text.split('\n').length).toBeLessThanOrEqual(2000);
    await edit.advance();
    expect((await get('k')).text).toBe(text.replace('" 2999"', '"last"'));
  });

  test('does not edit another key behind a proxy that merges slashes', async () => {
    const rewrite = (url) => url.replaceAll('%2F', '/').replaceAll('//', '/');
    const { begin, put } = await page({ rewrite });
    for (const key of ['a/b', 'a//b']) await put(key, '1');
    expect((await begin('delete', 'a/b')).step).toBe('review');
    const problem = expect.stringMatching(/A proxy has changed the key/);
    expect(await begin('delete', 'a//b')).toMatchObject({ step: 'loading', problem });
  });

  test('saves neither invalid JSON nor without a reason', async () => {
    const { get, reviewed } = await page();
    expect((await reviewed('create', 'k', () => '{')).step).toBe('input');
    const edit = await reviewed('create', 'k', () => '1');
    edit.reason = ' ';
    await edit.advance();
    expect([edit.problem, (await get('k')).status]).toEqual([expect.stringMatching(/reason/), 404]);
  });

  test.each(['create', 'change', 'delete', 'rollback'])(
    'does not %s a key that somebody has written since the review, until it is reviewed again',
    async (kind) => {
      const { begin, get, put, reviewed } = await page();
      if (kind !== 'create') for (const value of '12') await put('k', value);
      const isTyped = kind === 'create' || kind === 'change';
      const edit = await (isTyped
        ? reviewed(kind, 'k', () => '7')
        : begin(kind, 'k', { version: 1 }));
      await put('k', '3');
      await edit.advance();
      expect((await get('k')).text).toBe('3');
      expect(edit).toMatchObject({ result: '', isUncertain: false, base: { createdBy: 'anna' } });
      if (isTyped) {
        expect([edit.step, edit.draft.text]).toEqual(['input', '7']);
        await edit.advance();
      }
      await edit.advance();
      expect((await get('k')).text).toMatch(
        { delete: /not exist/, rollback: /^1$/ }[kind] ?? /^7$/,
      );
    },
  );

  test('shows a change that was made while the person typed, before any review', async () => {
    const { begin, put } = await page();
    await put('k', '1');
    const edit = await begin('change', 'k');
    edit.draft = { format: 'json', text: '7' };
    for (const value of '23') {
      await put('k', value);
      await edit.advance();
      expect([edit.step, edit.overtaken.seen.text, edit.base.content.text]).toEqual([
        'input',
        '1',
        value,
      ]);
    }
  });

  test('finds its write in the history after a lost response, even under a later one', async () => {
    const { begin, get, interceptors, put, reviewed } = await page();
    await put('k', '{\n"a": 1\n}');
    interceptors.push((_request, response, pass) => {
      response.writeHead = () => response;
      response.end = () => put('k', '3').then(() => response.destroy());
      return pass();
    });
    const edit = await reviewed('change', 'k', (text) => text.replace('1', '2'));
    await edit.advance();
    expect([edit.result, edit.isUncertain, (await get('k')).text]).toEqual(['Saved.', false, '3']);
    interceptors.push(loseResponse);
    const deletion = await begin('delete', 'k');
    await deletion.advance();
    expect(deletion.result).toMatch(/^Deleted/);
  });

  test('calls a lost request unknown, and applies it once if it arrives after all', async () => {
    const { curl, get, interceptors, put, reviewed, url } = await page();
    await put('k', '1');
    const edit = await reviewed('change', 'k', () => '2');
    let late: () => Promise<unknown>;
    interceptors.push((request, response) => {
      const { authorization, 'if-match': tag } = request.headers;
      const headers = { authorization, 'if-match': tag };
      late = () => fetch(url + request.url, { method: 'PUT', body: '2', headers });
      return loseRequest(request, response);
    });
    await edit.advance();
    expect(edit).toMatchObject({ result: '', isUncertain: true, step: 'review' });
    await late();
    await edit.advance();
    expect([edit.result, (await get('k')).text]).toEqual(['Saved.', '2']);
    expect((await curl('GET /v1/history/shop/k')).json().versions).toHaveLength(2);
  });

  test.each([200, 302, 404])(
    "does not take a proxy's page with status %i for success",
    async (status) => {
      const { interceptors, reviewed } = await page();
      const edit = await reviewed('create', 'k', () => '1');
      interceptors.push((_, response) =>
        response.writeHead(status, { location: '/live' }).end('<p>'),
      );
      await edit.advance();
      expect([edit.result, edit.problem]).toEqual(['', expect.stringMatching(/not from a member/)]);
    },
  );
});

test('an equal write from another tab, after a third one, does not pass for this one', async () => {
  const { put, reviewed } = await page();
  await put('limit', '1');
  const refused = await reviewed('change', 'limit', () => '2');
  await put('limit', '3');
  await (await reviewed('change', 'limit', () => '2')).advance();
  await refused.advance();
  expect(refused).toMatchObject({ result: '', step: 'input' });
  expect(refused.overtaken).toBeDefined();
});

test('a typed name counts as a draft', async () => {
  const edit = await (await page()).begin('create', '');
  expect(edit.isDirty).toBe(false);
  edit.rename({ namespace: 'shop', key: 'new' });
  expect(edit.isDirty).toBe(true);
});

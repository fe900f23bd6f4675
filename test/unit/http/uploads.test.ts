// Files that a client has changed on their way to the import path.
import { expect, test } from 'vitest';
import { fetchSigned } from '../../support/http/own-token.ts';
import { ask, served } from '../../support/http/served.ts';

const FORM = { 'content-type': 'application/x-www-form-urlencoded' };

async function setUp() {
  const { url } = await served();
  const send = (query: string, body: string, headers: object = FORM) =>
    ask(url, `POST /v1/import/app?overwrite&${query}`, { body, headers });
  await send('format=properties', 'a=1\nb=2\n');
  return { url, send, stored: async () => (await ask(url, 'GET /v1/export/app')).json() };
}

test('an import refuses a form with a file', async () => {
  const { stored, url } = await setUp();
  const body = new FormData();
  body.set('file', new Blob(['a=3\n']), 'app.properties');
  const response = await fetchSigned(`${url}/v1/import/app?format=properties`, {
    method: 'POST',
    body,
  });
  expect([response.status, await stored()]).toEqual([415, { a: '1', b: '2' }]);
});

test('an import refuses joined lines that would delete keys, or are all a comment', async () => {
  const { send, stored } = await setUp();
  for (const [query, body, headers] of [
    ['format=properties&deleteMissing', 'a=1b=2'],
    ['format=properties&deleteMissing', 'a: 1b: 2'],
    ['format=properties&deleteMissing', 'a 1b 2'],
    ['format=properties&deleteMissing', 'file=a%3D1%0Ab%3D2'],
    ['format=env&deleteMissing', 'a=1b=2', { 'user-agent': 'curl/8.5.0' }],
    ['format=yaml&deleteMissing', 'a: 1 # firstb: 2'],
    ['format=properties', '# shopa=1b=2'],
    ['format=json&deleteMissing&force', '// shop{"a":1}'],
  ] as const) {
    const { status, text } = await send(query, body, headers);
    expect([status, text], body).toEqual([400, expect.stringContaining('--data-binary')]);
  }
  expect(await stored()).toEqual({ a: '1', b: '2' });
});

test('one line is imported, with a warning if it may be several', async () => {
  const { send, stored } = await setUp();
  const warnings = async (query: string, body: string) =>
    (await send(`format=properties&${query}`, body)).json().warnings;
  expect(await warnings('', 'a=x?y=1')).toEqual([expect.stringContaining('--data-binary')]);
  expect(await warnings('deleteMissing', 'a=x?y=2\n')).toEqual([]);
  expect(await warnings('deleteMissing', 'url=http://db:1/x y')).toEqual([]);
  expect(await stored()).toEqual({ url: 'http://db:1/x y' });
});

test('an export names a key whose 80th code unit is half an emoji', async () => {
  const { send, url } = await setUp();
  await send('format=json', JSON.stringify({ [`${'k'.repeat(79)}🚀 more`]: 1 }));
  const { headers, status } = await ask(url, 'GET /v1/export/app?format=properties');
  expect(status).toBe(200);
  expect(decodeURIComponent(headers['coxswain-warning'])).toContain(`'${'k'.repeat(79)}…'`);
});

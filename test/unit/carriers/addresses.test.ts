// The options of HttpCarrier, and the addresses that it calls: what is refused, and how the error
// says so.
import { HttpCarrier } from 'coxswain/carriers';
import { expect, test } from 'vitest';
import { askUs, openCarrier, SECRET } from '../../support/carriers/sites.ts';

/** A carrier whose calls go nowhere, and the URLs that it has called. */
async function recording(options = {}) {
  const called: string[] = [];
  const record = async (url) => {
    called.push(`${url}`);
    return new Response('', { headers: { 'coxswain-site': 'us' } });
  };
  return { called, eu: await openCarrier('eu', undefined, { fetch: record, ...options }) };
}

test.each([
  ['https://us.example.org', 'https://us.example.org/sync'],
  ['https://us.example.org/', 'https://us.example.org/sync'],
  ['https://us.example.org/api/sync', 'https://us.example.org/api/sync'],
  ['https://us.example.org:8443/api/', 'https://us.example.org:8443/api/'],
  ['http://localhost:8080', 'http://localhost:8080/sync'],
  ['http://127.0.0.1:8080', 'http://127.0.0.1:8080/sync'],
  ['http://[::1]:8080', 'http://[::1]:8080/sync'],
])('the address %s means %s', async (address, url) => {
  const { called, eu } = await recording();
  await askUs(eu, address);
  expect(called).toEqual([url]);
});

test.each([
  'http://us.example.org',
  'http://10.0.0.1',
  'http://127.0.0.1.example.org',
  'http://localhost.example.org',
  'http://[::2]',
  'us.example.org:8080',
  'us.example.org',
  'ftp://us.example.org',
  'https://us.example.org/?a=b',
  'https://us.example.org/#a',
  'https://us.example.org:0',
  'https://us.example.org:99999',
  '',
])('the address "%s" is refused before anything is sent', async (address) => {
  const { called, eu } = await recording();
  const refusal = { code: 'ERR_INVALID_OPTION', message: expect.stringContaining('https://us') };
  await expect(askUs(eu, address)).rejects.toMatchObject(refusal);
  expect(() => eu.checkAddress('us', address)).toThrow(expect.objectContaining(refusal));
  expect(called).toEqual([]);
});

test.each(['https://me:hunter2@us.example.org', 'https://me:hunter2@us.example.org:x'])(
  'the address %s is refused, and the error does not show its password',
  async (address) => {
    const { eu } = await recording();
    const error = await askUs(eu, address).catch((reason) => reason);
    expect(error.code).toBe('ERR_INVALID_OPTION');
    expect(error.message).not.toContain('hunter2');
  },
);

test('with `insecure`, plain HTTP goes to other machines, but no other protocol does', async () => {
  const { called, eu } = await recording({ insecure: true });
  await askUs(eu, 'http://us.example.org');
  await expect(askUs(eu, 'ftp://us.example.org')).rejects.toThrow('address');
  expect(called).toEqual(['http://us.example.org/sync']);
});

test('no request is sent to a site without a secret', async () => {
  const { called, eu } = await recording({ secrets: { asia: SECRET } });
  await expect(askUs(eu, 'https://us.example.org')).rejects.toThrow("site is 'us'; accepted: a");
  expect(called).toEqual([]);
});

test.each([
  [undefined, 'options'],
  [{}, 'secrets'],
  [{ secrets: { us: 'too short' } }, 'secrets.us is '],
  [{ secrets: { us: [] } }, 'secrets.us is '],
  [{ secrets: { us: [SECRET, 'too short'] } }, 'secrets.us is '],
  [{ secrets: SECRET }, 'secrets is '],
  [{ secrets: [SECRET] }, 'secrets is '],
  [{ secrets: { us: undefined } }, 'secrets.us is '],
  [{ secrets: { 'us@1': SECRET } }, "'us@1'"],
  [{ secrets: {}, secret: SECRET }, "there is no option 'secret'"],
  [{ secrets: {}, path: 'sync' }, 'path is '],
  [{ secrets: {}, path: '/' }, 'path is '],
  [{ secrets: {}, path: '/sync/' }, 'path is '],
  [{ secrets: {}, path: '/sync?x' }, 'path is '],
  [{ secrets: {}, fetch: 'no' }, 'fetch is '],
  [{ secrets: {}, insecure: 'no' }, 'insecure is '],
])('new HttpCarrier(%j) names the wrong option, and shows no secret', (options, named) => {
  let error: Error | undefined;
  try {
    new HttpCarrier(options);
  } catch (thrown) {
    error = thrown;
  }
  expect(error).toMatchObject({
    code: 'ERR_INVALID_OPTION',
    message: expect.stringContaining(named),
  });
  expect(error.message).not.toMatch(/too short|that-eu/);
});

// An error about an option ends up in a log, so it must not quote a secret.
import { inspect } from 'node:util';
import { createMemoryCluster } from 'coxswain';
import { connect } from 'coxswain/client';
import { openCluster } from 'coxswain/cluster';
import { importKeys } from 'coxswain/config';
import { expect, test } from 'vitest';
import { withoutCredentials } from '../../../src/lib/check-arguments.ts';

const SECRET = 'Xk29fQw7pLm4Zr81';
const member = (options) => openCluster({ data: ':memory:', ...options });

test.each([
  ['https://a.invalid:7480/v1', 'https://a.invalid:7480/v1'],
  ['http://[::1]:80', 'http://[::1]:80'],
  ['eu@1', 'eu@1'],
  ['Why not?', 'Why not?'],
  ['https://a.invalid/?token=abc', 'https://a.invalid/?…'],
  ['https://a.invalid/#abc', 'https://a.invalid/#…'],
  ['a.invalid:80/?token=abc', 'a.invalid:80/?…'],
  ['us=https://me:a/b@c@a.invalid/sync', 'us=https://…@a.invalid/sync'],
  ['me:abc@a.invalid:80', '…@a.invalid:80'],
  ['https://me:a?b@a.invalid', 'https://…'],
  ['https://me:abc', 'https://me:…'],
])('an error shows %s as %s', (text, shown) => {
  expect(withoutCredentials(text)).toBe(shown);
});

test.each([
  ['a query', () => connect({ urls: `http://127.0.0.1:0/?token=${SECRET}` })],
  ['a URL object', () => connect({ urls: new URL(`http://127.0.0.1:0/?token=${SECRET}`) })],
  ['a password with a comma', () => connect({ urls: `http://me:${SECRET},1@127.0.0.1:0` })],
  ['a URL in place of the options', () => connect(`http://me:${SECRET}@127.0.0.1:0`)],
  ['an object in place of a list', () => connect({ urls: { url: 'a', token: SECRET } })],
  ['httpUrls', () => member({ httpUrls: `http://127.0.0.1:0/#${SECRET}` })],
  ['a misspelt option', () => createMemoryCluster({ scret: [SECRET] })],
])('an error does not quote the secret in %s', async (_, call) => {
  const error = await call().catch((thrown) => thrown);
  expect(error.code).toBe('ERR_INVALID_OPTION');
  expect(inspect(error)).not.toContain(SECRET);
});

test('an error of an import does not quote a password that lacks its quotes', async () => {
  await using cluster = await member({});
  const digits = '97531975319753197531';
  const starts = ['*', '!', '!!', '!a!', '!<', '|', '>', '@', '`', '%', ']', '}', ',', '"\\U'];
  const values = [...starts.map((start) => start + digits), `"a" ${digits}`, `0${digits}`, digits];
  const files = values.map((value) => ['yaml', `password: ${value}\n`]);
  files.push(['yaml', `]${digits}`], ['json', `{"password":${digits}}`], ['env', `A="${digits}`]);
  for (const [format, content] of files) {
    const options = { proposer: cluster.proposer, namespace: 'shop', format, content };
    const error = await importKeys(options).catch((thrown) => thrown);
    expect([content, error.code]).toEqual([content, 'ERR_INVALID_OPTION']);
    expect(error.message).not.toContain('97531');
  }
});

// Every way by which a user's bytes become text accepts and refuses the same encodings.
import { defineMachine } from 'coxswain';
import { expect, test } from 'vitest';
import { parseGet, parsePost } from '../../../src/carriers/parse-request.ts';
import { parseTokenFile } from '../../../src/http/access/tokens.ts';
import { start } from '../../support/cli.ts';
import { ask } from '../../support/http/served.ts';
import { freeAddress, open, tempFolder } from '../../support/open-cluster/members.ts';

const latin1 = (text: string) => Buffer.from(text, 'latin1');
const utf16 = (text: string) => Buffer.from(`\ufeff${text}`, 'utf16le').swap16();
const REMEDY = 'save it as UTF-8';
const Echo = defineMachine({ state: () => ({}), commands: { echo: (_state, text) => text } });

async function serve() {
  const [http, members] = [await freeAddress(), `a=${await freeAddress()}`];
  const cluster = await open({ data: tempFolder(), members, http, machines: { echo: Echo } });
  await cluster.ready();
  return { keys: cluster.keys('shop'), url: `http://${http}` };
}

test('a request may be UTF-16 with a byte order mark, but not ISO 8859-1', async () => {
  const { keys, url } = await serve();
  await keys.set('city', 'Bern');
  const post = (path: string, body: Buffer) => ask(url, `POST /v1/${path}`, { body });
  expect((await post('machines/echo/echo', utf16('"Zürich"'))).text).toContain('"Zürich"');
  expect((await post('rollback/shop/city', utf16('{"version":1}'))).status).toBe(200);
  for (const path of ['machines/echo/echo', 'rollback/shop/city']) {
    expect(await post(path, latin1('{"version":"ü"}'))).toMatchObject({
      status: 400,
      text: expect.stringContaining(REMEDY),
    });
  }
});

test('the command set stores no replaced character, and with --type the bytes', async () => {
  const { keys, url } = await serve();
  const run = (args: string, stdin?: Buffer) =>
    start([...args.split(' '), '--url', url], { stdin }).ended;
  await run('set shop/city -', utf16('Zürich\r\n'));
  expect((await run('set shop/city -', latin1('Genève'))).complaint).toContain(REMEDY);
  for (const args of ['set shop/city Gen\ufffdve', 'set shop/Gen\ufffdve 1']) {
    expect((await run(args)).complaint).toContain('convert it to UTF-8');
  }
  expect((await keys.get('city'))?.content).toBe('Zürich');
  await run('set shop/raw - --type text/plain', utf16('Zürich'));
  expect((await ask(url, 'GET /v1/keys/shop/raw')).bytes).toEqual(utf16('Zürich'));
});

test('a file of tokens may be UTF-16 with a byte order mark, but not ISO 8859-1', () => {
  const text = JSON.stringify([{ name: 'Jürg', token: 'a-token-0123456789abcdef', may: 'read' }]);
  expect([...parseTokenFile(utf16(text)).values()]).toMatchObject([{ name: 'Jürg' }]);
  expect(() => parseTokenFile(latin1(text))).toThrow(REMEDY);
});

test('a request for sync is not answered for a name with replaced characters', () => {
  const text = ' {"namespace":"Zürich"}';
  expect(String(parsePost('application/json', utf16(text)))).toBe(text.trim());
  expect(() => parsePost('application/json', latin1(text))).toThrow(REMEDY);
  expect(() => parseGet('/pull', 'keys=Z%FCrich')).toThrow('not percent-encoded UTF-8');
  expect(String(parseGet('/pull', 'keys=%EF%BF%BD'))).toContain('"\ufffd"');
});

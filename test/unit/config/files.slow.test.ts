import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { openCluster } from '../../../src/cluster/index.ts';
import { exportKeys, importKeys } from '../../../src/config/index.ts';

const folder = mkdtempSync(join(tmpdir(), 'coxswain-config-'));
const cluster = await openCluster({ data: ':memory:' });
const { proposer } = cluster;
afterAll(async () => {
  await cluster.close();
  rmSync(folder, { recursive: true });
});

let count = 0;
async function keysOf(namespace: string) {
  const pairs = [];
  for await (const { content, key } of cluster.keys(namespace).list()) pairs.push([key, content]);
  return Object.fromEntries(pairs);
}

async function imported(name: string, content: string | Uint8Array, namespace = `n${count++}`) {
  writeFileSync(join(folder, name), content);
  await importKeys({ proposer, namespace, file: join(folder, name), force: true });
  return keysOf(namespace);
}

const SAMPLES = {
  json: '// shop\n{\n  "db": { "host": "Zürich" },\n  "note": "a\\nb", /* two lines */\n}\n',
  yaml: '# shop\ndb:\n  host: Zürich # near\nnote: |-\n  a\n  b\n',
  env: '# shop\nexport db.host = Zürich # near\n   \nnote="a\nb"\n',
};
const utf16 = (text: string) => Buffer.from(text, 'utf16le');
const SAVED: Record<string, (text: string) => string | Uint8Array> = {
  'as UTF-8': (text) => text,
  'with a byte order mark': (text) => `\ufeff${text}`,
  'with CRLF': (text) => text.replaceAll('\n', '\r\n'),
  'with CR': (text) => text.replaceAll('\n', '\r'),
  'without a final line end': (text) => text.trimEnd(),
  'as UTF-16LE': (text) => utf16(`\ufeff${text}`),
  'as UTF-16BE': (text) => utf16(`\ufeff${text}`).swap16(),
};

describe.each(Object.entries(SAMPLES))('importing a %s file', (format, text) => {
  const expected = { 'db.host': 'Zürich', note: 'a\nb' };

  it.each(Object.entries(SAVED))('gives the same keys if it is saved %s', async (_, save) => {
    expect(await imported(`a.${format}`, save(text))).toEqual(expected);
  });

  it('finds the format in capitals, and before another extension', async () => {
    expect(await imported(`B.${format.toUpperCase()}`, text)).toEqual(expected);
    expect(await imported(`.${format}.local`, text)).toEqual(expected);
  });

  it('gives no keys if it is empty or has only a comment', async () => {
    for (const empty of ['', '\ufeff', ' \n', text.split('\n')[0] ?? '']) {
      expect(await imported(`a.${format}`, empty)).toEqual({});
    }
  });

  it('refuses a legacy code page, and names the line', async () => {
    await expect(imported(`a.${format}`, Buffer.from(text, 'latin1'))).rejects.toThrow(
      /line [23]: the file is not UTF-8.*save it as UTF-8/,
    );
  });

  it.each([
    ['UTF-16LE without a mark', utf16(text)],
    ['UTF-16BE without a mark', utf16(text).swap16()],
    ['UTF-16 that ends within a character', utf16(`\ufeff${text}`).subarray(0, -1)],
    ['UTF-16 with half a surrogate pair', utf16(`\ufeff${text}\ud800 `)],
    ['UTF-32', Buffer.from(Uint32Array.from(`\ufeff${text}`, (it) => it.charCodeAt(0)).buffer)],
  ])('refuses %s', async (_, content) => {
    await expect(imported(`a.${format}`, content)).rejects.toThrow('save it as UTF-8');
  });
});

describe('an import', () => {
  it.each<[string, string, object]>([
    ['json', '{"a":[{"b":1}],"c":{},"d":null}', { a: [{ b: 1 }], c: {}, d: null }],
    ['json', '{"a":1.50,"b":1E3,"c":9007199254740992}', { a: 1.5, b: 1000, c: 2 ** 53 }],
    ['json', '{"a":{"$value":{"b":1}},"$schema":"x"}', { a: { b: 1 }, $schema: 'x' }],
    ['json', '{"foo/":"","foo/bar":"","foo":1}', { 'foo/': '', 'foo/bar': '', foo: 1 }],
    ['json', '{"__proto__":{"a":1}}', { '__proto__.a': 1 }],
    ['yaml', '1.10: a\n007: b\nno: "no"\n~: c', { '1.10': 'a', '007': 'b', no: 'no', '~': 'c' }],
    [
      'yaml',
      'a: 2001-01-23\nb: 22:22\nc: 0x1F\nd:',
      { a: '2001-01-23', b: '22:22', c: 31, d: null },
    ],
    ['yaml', 'a: 12.10\nb: "12.10"\nc: !!str 007', { a: 12.1, b: '12.10', c: '007' }],
    ['yaml', '%YAML 1.1\n---\na: 0666\nb: no', { a: 438, b: false }],
    ['yaml', 'a: 1e6\nb: 1_2.3.4\nc: _1\nd: "1_0"', { a: 1e6, b: '1_2.3.4', c: '_1', d: '1_0' }],
    ['yaml', '%YAML 1.1\n---\na: 10_000', { a: 10_000 }],
    ['yaml', '---\na: 1\n---\n', { a: 1 }],
    ['yaml', 'a: &a {x: 1, y: 2}\nb: {y: 3, <<: *a}', { 'a.x': 1, 'a.y': 2, 'b.x': 1, 'b.y': 3 }],
    ['env', 'A=007\nB=\nC=a=b\nD= # none', { A: '007', B: '', C: 'a=b', D: '' }],
    ['env', `A='C:\\new\\'\nB='$x#y'\nC=C:\\new`, { A: 'C:\\new\\', B: '$x#y', C: 'C:\\new' }],
    ['env', 'A="x\\ny" # "z"\nB={"a": 1}', { A: 'x\ny', B: '{"a": 1}' }],
  ])('reads the %s text %j', async (format, text, expected) => {
    expect(await imported(`a.${format}`, text)).toEqual(expected);
  });

  const laughs = Array.from({ length: 12 }, (_, at) => {
    return `a${at + 1}: &a${at + 1} [${`*a${at},`.repeat(9)}]`;
  });
  it.each<[string, string, RegExp]>([
    ['json', '{"a":1,\n"a":2}', /line 2: 'a' is already set in line 1/],
    ['json', '{"a":[{"b":1,\r"b":2}]}', /line 2: 'b' is already set in line 1/],
    ['json', '{"a.b":1,\n"a":{"b":2}}', /line 2: line 1 also results in the key 'a.b'/],
    ['json', '{"a":1,\n"b":1795292668348461057}', /line 2: the number .* exactly/],
    ['json', '{"a":0.12345678901234567891}', /line 1: the number/],
    ['json', '{"a":1e-400}', /line 1: the number/],
    ['json', '{"a":1\n"b":2}', /line 2: invalid JSON at column 1: comma expected/],
    ['json', '{"a":1}\n{"b":2}', /line 2: invalid JSON/],
    ['json', '{"a":1,\n"b":', /line 2: invalid JSON/],
    ['json', '[{"key":"a","value":"NQ=="}]', /line 1: .* it has a list/],
    ['json', '{"a":1,\n"":2}', /line 2: .*a key is a text of 1 to/],
    ['json', '{"a":{"$base64":"*"}}', /line 1: the value is not valid base64/],
    ['json', '{"a":{"$value":1,"b":2}}', /line 1: .*remove 'b'/],
    ['json', `{"a":${'['.repeat(100_000)}`, /line 1: values are nested over 100 deep/],
    ['yaml', `a: ${'['.repeat(2000)}`, /line 1: values are nested over 100 deep/],
    ['yaml', `a:\n${'- '.repeat(2000)}b`, /line 2: values are nested over 100 deep/],
    ['json', `{"a":1,\n"${'k'.repeat(2000)}":2}`, /line 2: .*a key is a text of 1 to/],
    ['yaml', 'a: 1\n"a": 2', /line 2: 'a' is already set in line 1/],
    ['yaml', 'a:\n  b: 1\na.b: 2', /line 3: line 2 also results in/],
    ['yaml', 'a: 1\nb: 1795292668348461057', /line 2: the number/],
    ['yaml', 'sha: 4225332178759948e04347560002921719079454', /line 1: the value may be a hash/],
    ['yaml', 'a: .nan', /line 1: the number/],
    ['yaml', 'a:\n\u00a0\u00a0b: 1', /line 2: the line has a no-break space/],
    ['yaml', 'a:\u00a01\nb: 1', /line 1: .*no-break space/],
    ['yaml', '```yaml\na: 1\n```', /line 1: remove the Markdown fence/],
    ['yaml', 'a: 1\nmode: 0666', /line 2: the value may be octal/],
    ['yaml', 'countries:\n- SE\n- NO', /line 3: NO is a boolean in YAML 1.1/],
    ...['10_000', '0b1010', '-0x1F', '1_000.5'].map((text) => [
      'yaml',
      `a: ${text}`,
      /number in YAML 1.1/,
    ]),
    ...['!!float 1', '!!bool yes', '!!int x', '!!null 0'].map((text) => [
      'yaml',
      `a: ${text}`,
      /form of its tag/,
    ]),
    ['yaml', 'a: 1\nsha: 1234e56', /line 2: the value may be a hash/],
    ['yaml', 'a: 1\n]\n]', /line 2: invalid YAML/],
    ['yaml', 'a: 1\n---\n- b', /line 3: the file must have names with values/],
    ['yaml', 'a: !secret db', /line 1: the tag is not supported/],
    ['yaml', 'a: &a [*a]', /line 1: no value with this anchor/],
    ['yaml', 'a:\n\tb: 1', /line 2: invalid YAML/],
    ['yaml', 'a: {{ b }}', /line 1: a name must be text/],
    ['yaml', `a0: &a0 x\n${laughs.join('\n')}`, /line 8: the aliases expand/],
    ['env', 'A=1\nA=2', /line 2: 'A' is already set in line 1/],
    ['env', 'A=1\nB', /line 2: expected NAME=value/],
    ['env', 'A=\n\n"hello\nworld"', /line 3: expected NAME=value/],
    ['env', 'A=pass#word', /line 1: # may begin a comment/],
    ['env', 'A=1\nB=$A/x', /line 2: \$ may refer to a variable/],
    ['env', 'DIR="C:\\\\Users\\\\"\nB=1', /line 1: a backslash/],
    ['env', 'A="x\nB=2', /line 1: the value has no closing "/],
    ['env', 'A="x\nB="2"', /line 1: text follows the closing " in line 2/],
    ['toml', 'a = 1', /the format of .*a.toml is unknown/],
  ])('refuses %s case %#, names the cause and writes nothing', async (format, text, message) => {
    const namespace = `n${count++}`;
    await expect(imported(`a.${format}`, text, namespace)).rejects.toMatchObject({
      code: 'ERR_INVALID_OPTION',
      outcome: 'not-applied',
      message: expect.stringMatching(message),
    });
    expect(await keysOf(namespace)).toEqual({});
  });

  it('names a file that does not exist', async () => {
    const file = join(folder, 'absent.json');
    await expect(importKeys({ proposer, namespace: 'a', file })).rejects.toThrow(
      /absent.json cannot be read: ENOENT/,
    );
  });
});

it('a file that is called env is read as a .env file', async () => {
  expect(await imported('env', 'host=db\n')).toEqual({ host: 'db' });
});

it.each([0, 17_000])('a YAML export with %i more items suits readers of YAML 1.1', async (more) => {
  const long = 'n'.repeat(1100);
  const odd = [1e-7, -2e21, 1.5e-9, '"1e-7\\', 'a\u0085\u0093\u2028b', { [long]: 1 }];
  const list = [...odd, ...Array(more).fill(0)];
  await cluster.keys(`yaml${more}`).set('list', list);
  const text = await exportKeys({ proposer, namespace: `yaml${more}`, format: 'yaml' });
  expect(text).toMatch(/\b1\.0e-7.*-2\.0e\+21.*\b1\.5e-9.*"a\\u0085\\u0093\\u2028b"/s);
  expect(text).toMatch(/\? "?n{1100}/);
  expect(await imported('back.yaml', text)).toEqual({ list });
});

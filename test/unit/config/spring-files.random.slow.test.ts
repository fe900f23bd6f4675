// Java's .properties, several documents, variables in .env, and nested exports.
import * as fc from 'fast-check';
import { afterAll, describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { openCluster } from '../../../src/cluster/index.ts';
import { exportKeys, type ImportOptions, importKeys } from '../../../src/config/index.ts';
import { howMany } from '../../support/how-many.ts';

const cluster = await openCluster({ data: ':memory:' });
const { proposer } = cluster;
afterAll(() => cluster.close());

let count = 0;

async function imported(content: string | Uint8Array, options: Partial<ImportOptions>) {
  const namespace = `n${count++}`;
  const warnings: string[] = [];
  const onWarning = (message: string) => void warnings.push(message);
  const result = await importKeys({ proposer, namespace, content, onWarning, ...options });
  warnings.push(...(result.warnings ?? []));
  const pairs = [];
  for await (const { content, key } of cluster.keys(namespace).list()) pairs.push([key, content]);
  return { keys: Object.fromEntries(pairs), namespace, warnings };
}

/** Returns a namespace with exactly these keys and values. */
async function holding(pairs: readonly (readonly [string, unknown])[]) {
  const marked = pairs.map(([key, $value]) => [key, { $value }]);
  return imported(JSON.stringify(Object.fromEntries(marked)), { format: 'json' });
}

describe('a .properties file', () => {
  const format = 'properties';

  // Each result is that of java.util.Properties in OpenJDK 17.
  it.each<[string, object]>([
    ['a=1\nb:2\nc 3\n d\t = \f4\ne', { a: '1', b: '2', c: '3', d: '4', e: '' }],
    ['a==1\nb = :2\nc  d = 3', { a: '=1', b: ':2', c: 'd = 3' }],
    ['a="x" # y  \n  ! b=1\n#c=\\\nd=1', { a: '"x" # y  ', d: '1' }],
    ['a=x, \\\r\n    y\\\n#z\nb=\\\\\nc=1\\', { a: 'x, y#z', b: '\\', c: '1' }],
    ['a=1\\\n\nb=2\n\\\n#c=3', { a: '1', b: '2' }],
    ['a\\ b\\=\\:=\\ \\t\\n\\q\\u00e9\\u00\\\n  E9', { 'a b=:': ' \t\nqéé' }],
    ['a=\\ud83d\\ude00\\\\u0041\nb=\u2028\u00a0', { a: '😀\\u0041', b: '\u2028\u00a0' }],
    ['a=1\na.b=2\n$value=3\nl[0]=4', { a: '1', 'a.b': '2', $value: '3', 'l[0]': '4' }],
  ])('is read as Java reads it: %j', async (content, keys) => {
    expect(await imported(content, { format })).toEqual(
      expect.objectContaining({ keys, warnings: [] }),
    );
  });

  it('keeps a no-break space from a web page, with a warning', async () => {
    const { keys, warnings } = await imported('\u00a0a=1\nb=\u00a02\nc=\\u00a0', { format });
    expect(keys).toEqual({ '\u00a0a': '1', b: '\u00a02', c: '\u00a0' });
    expect(warnings).toEqual([expect.stringMatching(/^a no-break space .* and 1 more$/)]);
  });

  it('keeps the last value of a name, with one warning that shows no value', async () => {
    const { keys, warnings } = await imported('a=1\nb=1\nc=1\na=2\nb=2\nc=1', { format });
    expect(keys).toEqual({ a: '2', b: '2', c: '1' });
    expect(warnings).toEqual(["a name is set again, and the last value counts: 'a' and 1 more"]);
  });

  it.each(['utf8', 'utf16le'] as const)('may be %s with a byte order mark', async (encoding) => {
    const content = Buffer.from('\ufeffcity=Zürich\r\n', encoding);
    const result = await imported(content, { file: 'A.PROPERTIES' });
    expect(result).toMatchObject({ keys: { city: 'Zürich' }, warnings: [] });
  });

  it.each([
    ['ISO 8859-1', 'Z\xfcrich'],
    ['GBK', '\xc9\xcf\xba\xa3'],
  ])('is refused if it is saved as %s', async (_, city) => {
    const content = Buffer.from(`a=1\r\ncity=${city}\r\n`, 'latin1');
    await expect(imported(content, { format })).rejects.toThrow(/line 2: .*save it as UTF-8/);
  });

  it.each([
    ['a=1\npath=C:\\users', /line 2: \\u needs four hexadecimal digits/],
    ['a=1\n=2', /line 2: the key ''/],
    ['a=1\n\\ud800=2', /line 2: the key/],
  ])('is refused with the line: %j', async (content, message) => {
    await expect(imported(content, { format })).rejects.toThrow(message);
  });

  it('is exported as ASCII that imports as the same keys', async () => {
    const unit = fc.constantFrom(...'a =:#!\\u\t\n\r\f\0é😀`-');
    const pair = fc.tuple(fc.string({ unit, minLength: 1 }), fc.string({ unit }));
    const property = fc.property(fc.array(pair), async (pairs) => {
      const { keys, namespace } = await holding(pairs);
      const text = await exportKeys({ proposer, namespace, format });
      expect(text).toMatch(/^[ -~\n]*$/);
      expect((await imported(text, { format })).keys).toEqual(keys);
    });
    await fc.assert(property, { numRuns: howMany(40, 2000) });
  });

  it.each([
    ['a: 1\nb: true', 'a=1\nb=true\n', /become text .*'a' and 1 more/],
    ['a: [x, { b: [y], "[c.d]": z }]', 'a[0]=x\na[1].b[0]=y\na[1][c.d]=z\n', /each item .*'a'$/],
    ['a: [{ b: x, 404: y, $text: z }]', 'a[0].404=y\na[0].b=x\na[0].$text=z\n', /each item/],
    ['a:\nb: []', 'a=\nb=\n', /empty text .*'a' and 1 more/],
    ['a: {}', '', /left out .*'a'/],
  ])('gets %j as Spring flattens it, with a warning', async (content, text, warning) => {
    const { namespace, warnings } = await imported(content, { format: 'yaml' });
    const onWarning = (message: string) => void warnings.push(message);
    expect(await exportKeys({ proposer, namespace, format, onWarning })).toBe(text);
    expect(warnings).toEqual([expect.stringMatching(warning)]);
  });

  it('never gets one name twice', async () => {
    const { namespace } = await holding([
      ['a', ['x']],
      ['a.long', 'x'.repeat(50_000)],
      ['a[0]', 'y'],
    ]);
    await expect(exportKeys({ proposer, namespace, format })).rejects.toThrow(
      "'a' also has the line 'a[0]'",
    );
  });
});

it.each([
  ['yaml', 'a: 2.0\nb: [1.10, 0x1F, 1e3]', /other digits.*'a' and 1 more/],
  ['json', '{ "a": { "$value": { "b": -0 } } }', /other digits.*'a'$/],
  ['json', '{ "hosts": { "a.example": 1 } }', /has a dot.*'hosts.a.example'$/],
  ['yaml', 'a.example: { port: 1 }', /has a dot.*'a.example'$/],
  ['yaml', 'a: { port: 1 }\na.example: { port: 2 }', /has a dot.*'a.example'$/],
  ['yaml', 'a.b: 1.5\nc: { $value: { d.e: 1.0e+21 } }\nf: { g: "2.0", g.h: -3 }', undefined],
] as const)(
  'an import of %s warns only of what it changes in %j',
  async (format, content, told) => {
    const { warnings } = await imported(content, { format, prefix: 'eu.', force: true });
    const messages = warnings.map((message) => message.replace('eu.', ''));
    expect(messages).toEqual(told ? [expect.stringMatching(told)] : []);
  },
);

it.each(['NaN', '-Infinity'])('an import names %s in JSON', async (word) => {
  await expect(imported(`{ "a": ${word} }`, { format: 'json' })).rejects.toThrow(`number ${word}`);
});

describe('a file with several documents', () => {
  const format = 'yaml';
  const SPRING = `# shop
---
db: { host: local, ports: [1, 2] }
---
---
spring: { config: { activate: { on-profile: prod } } }
db.host: prod
db: { ports: [3] }
---
spring.profiles: [test, "prod & eu"]
db.host: other
`;

  const on = (profile: string, more: string) => `---\nspring.profiles: ${profile}\n${more}\n`;

  it.each([
    [
      'a chain of includes',
      'a',
      on('c', 'is: right') +
        on('b', 'spring.profiles.include: c') +
        on('a', 'spring.profiles.include: [b]'),
    ],
    [
      'no include of another profile',
      'a',
      `is: right\n${on('a', 'x: 1')}${on('b', 'spring.profiles.include: c')}${on('c', 'is: c')}`,
    ],
    [
      'a default with another name',
      'default',
      `spring.profiles.default: a\n${on('a', 'is: right')}${on('default', 'is: default')}`,
    ],
    [
      'no default beside a choice',
      'b',
      `spring.profiles.default: a\n${on('b', 'is: right')}${on('a', 'is: a')}`,
    ],
    [
      'no default beside an include',
      'default',
      `spring.profiles.include: a\n${on('a', 'is: right')}${on('default', 'is: default')}`,
    ],
    [
      'the later of two groups',
      'g',
      `spring.profiles.group.g: a\n---\nspring.profiles.group.g: b\n` +
        `${on('b', 'is: right')}${on('a', 'is: a')}`,
    ],
  ])('activates profiles as Spring does: %s', async (_, document, content) => {
    expect((await imported(content, { format, document })).keys.is).toBe('right');
  });

  it.each<[string, object, RegExp]>([
    ['l[0]=1\nl[1]=2\n#---\nl[0]=3', { 'l[0]': '3' }, /replaces a list.*'l\[1\]'$/],
    ['l[0]=1\n#---\nl[]=2,3', { 'l[]': '2,3' }, /^Spring splits.*'l\[\]'$/],
    ['max-size=1\n#---\nmaxSize=2', { 'max-size': '1', maxSize: '2' }, /spell.*'maxSize'$/],
  ])('warns where Spring and Java differ: %j', async (content, keys, warning) => {
    const result = await imported(content, { format: 'properties' });
    expect(result.keys).toEqual(keys);
    expect(result.warnings[0]).toMatch(warning);
  });

  it('is merged key by key if no document names a profile', async () => {
    const { keys } = await imported('a: { b: 1, c: [1, 2] }\n---\na.c: [3]\nd: 4', { format });
    expect(keys).toEqual({ 'a.b': 1, 'a.c': [3], d: 4 });
  });

  it.each<[number | string, string, number[] | undefined]>([
    ['default', 'local', [1, 2]],
    ['prod', 'prod', [3]],
    ['eu', 'local', [1, 2]],
    ['eu, prod', 'other', [3]],
    ['test', 'other', [1, 2]],
    [3, 'other', undefined],
    ['2,1', 'local', [1, 2]],
  ])('gives the values for the choice %j', async (document, host, ports) => {
    const { keys } = await imported(SPRING, { format, document });
    expect(keys).toEqual({ 'db.host': host, 'db.ports': ports });
  });

  it.each<[Partial<ImportOptions>, RegExp]>([
    [{}, /line 6: .*option document.*: 'default', 'prod', 'test', 'eu', or a number from 1 to 3$/],
    [{ document: 'prd' }, /^the content: there is no profile 'prd'; accepted: 'default', 'prod'/],
    [{ document: 4 }, /there is no document 4/],
    [{ document: '0' }, /there is no document 0/],
    [{ document: ' , ' }, /document is " , "; accepted/],
    [{ document: 1, format: 'json' }, /only for YAML and .properties/],
    [{ keepVariables: true }, /only for .env files/],
  ])('is refused with %j, and the message says what to do', async (options, message) => {
    await expect(imported(SPRING, { format, ...options })).rejects.toThrow(message);
  });

  const when = (expression: string) =>
    `spring.profiles.group.all=a,inner\nspring.profiles.group.inner[0]=b\n#---\n` +
    `spring.config.activate.on-profile=${expression}\nhit=1\n!---\nspring.profiles=a,b,c`;

  it.each([
    ['!a', 'b', true],
    ['!a', 'a', false],
    ['a & b', 'a', false],
    ['a & b', 'all', true],
    ['a | b | c', 'c', true],
    ['!(a | b) & c', 'c', true],
    ['!(a | b) & c', 'b,c', false],
    ['default', 'a', false],
  ])('evaluates the profiles %s for %s as %s', async (expression, document, isHit) => {
    const { keys } = await imported(when(expression), { format: 'properties', document });
    expect('hit' in keys).toBe(isHit);
  });

  it.each(['a & b | c', '(a', 'a)', 'a &', '!'])('refuses the expression %s', async (text) => {
    await expect(imported(when(text), { format: 'properties', document: 'a' })).rejects.toThrow(
      /line 4: the profile expression is malformed/,
    );
  });

  it('takes #--- beside a comment for decoration, unless a profile follows', async () => {
    const options = { format: 'properties', document: 'default' } as const;
    const banner = 'a=1\n# end\n!---\nspring.profiles=p\n#---\n# Database\n#---\na=2';
    expect((await imported(banner, options)).keys).toEqual({ a: '1' });
    await expect(imported('a=1\n#===\n#---\nspring.profiles=p\na=2', options)).rejects.toThrow(
      'line 3: Spring begins no document here',
    );
  });

  it('lets a profile replace a list of properties as a whole', async () => {
    const content = 'l[0]=1\nl[1].x=2\nm[0]=3\n#---\nspring.profiles=p\nl[0]=4';
    const { keys } = await imported(content, { format: 'properties', document: 'p' });
    expect(keys).toEqual({ 'l[0]': '4', 'm[0]': '3' });
  });

  it('does not guess the cloud platform, or share anchors between documents', async () => {
    const content = 'a: 1\n---\nspring.config.activate.on-cloud-platform: kubernetes\na: 2';
    await expect(imported(content, { format, document: 'default' })).rejects.toThrow('line 3');
    expect((await imported(content, { format, document: '1,2' })).keys).toEqual({ a: 2 });
    await expect(imported('a: &x 1\n---\nb: *x', { format })).rejects.toThrow('line 3');
  });
});

it('a .env file keeps its variables as text only on request', async () => {
  const values = { A: `\${B:-x}/y`, B: `$A \${C}`, C: '$(id)' };
  const content = `A=${values.A}\nB="${values.B}" # note\nC=${values.C}`;
  await expect(imported(content, { format: 'env' })).rejects.toThrow('set keepVariables');
  expect((await imported(content, { format: 'env', keepVariables: true })).keys).toEqual(values);
});

describe('a nested export', () => {
  it('gives back the imported shape', async () => {
    const content = 'db:\n  "no": {}\n  pool:\n    max: 5\n  tags:\n    - id: "a"\nz: null\n';
    const { namespace } = await imported(content, { format: 'yaml' });
    const options = { proposer, namespace, nested: true };
    expect(await exportKeys({ ...options, format: 'yaml' })).toBe(content);
    expect(await exportKeys(options)).toBe(`${JSON.stringify(parse(content), undefined, 2)}\n`);
    await expect(exportKeys({ ...options, format: 'env' })).rejects.toThrow('only for JSON');
  });

  it('does not split a name where another key ends', async () => {
    const { namespace } = await holding(['a', 'a-b', 'a.b.c', 'x.y'].map((key) => [key, 1]));
    const file = JSON.parse(await exportKeys({ proposer, namespace, nested: true }));
    expect(file).toEqual({ a: 1, 'a-b': 1, 'a.b': { c: 1 }, x: { y: 1 } });
  });

  it.each(['json', 'yaml'] as const)('imports from %s as the same keys', async (format) => {
    const odd = ['', '#', '$value', '$type', '__proto__', '<<', '1', 'no', '\n', '"'.repeat(240)];
    const part = fc.oneof(fc.constantFrom('a', 'b', 'a-b'), fc.constantFrom(...odd));
    const key = fc.oneof(
      fc.array(part, { minLength: 1, maxLength: 4 }).map((parts) => parts.join('.') || 'a'),
      fc.constantFrom(`${'a.'.repeat(98)}a`, `${'b.'.repeat(150)}a`, `${'"'.repeat(600)}.a`),
    );
    const value = fc.constantFrom<unknown>(
      1,
      '"a": \n',
      {},
      [],
      [[{ a: 1 }]],
      { a: {} },
      'x'.repeat(40_000),
    );
    const property = fc.property(fc.array(fc.tuple(key, value)), async (pairs) => {
      const { keys, namespace } = await holding(pairs);
      const text = await exportKeys({ proposer, namespace, format, nested: true });
      expect(Object.entries((await imported(text, { format })).keys)).toEqual(Object.entries(keys));
    });
    await fc.assert(property, { numRuns: howMany(30, 1000) });
  });
});

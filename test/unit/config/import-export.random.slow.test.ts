import { execFileSync } from 'node:child_process';
import * as fc from 'fast-check';
import { afterAll, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { openCluster } from '../../../src/cluster/index.ts';
import { exportKeys, type ImportOptions, importKeys } from '../../../src/config/index.ts';
import {
  byteValues,
  jsonValues,
  type KvProposer,
  orderedJsonValues,
  proposeWrites,
} from '../../../src/kv/index.ts';
import { open } from '../../support/open-cluster/members.ts';

const cluster = await openCluster({ data: ':memory:' });
const { proposer } = cluster;
afterAll(() => cluster.close());

function load(namespace: string, values: object, more: Partial<ImportOptions> = {}) {
  const content = JSON.stringify(values);
  return importKeys({ proposer, namespace, content, format: 'json', ...more });
}

async function stored(namespace: string) {
  const all = [];
  for await (const one of cluster.keys(namespace, { codec: byteValues() }).list()) {
    all.push([one.key, one.contentType, Buffer.from(one.content ?? []).toString('hex')]);
  }
  return all;
}

const many = (count: number, value: unknown = 1) =>
  Object.fromEntries(Array.from({ length: count }, (_, at) => [`k${at}`, value]));

/** Runs `before` ahead of each transaction. */
function intercepted(before: (number: number) => Promise<unknown> | false): KvProposer {
  let number = 0;
  return Object.assign(Object.create(null), {
    read: proposer.read.bind(proposer),
    propose: async (...call: Parameters<KvProposer['propose']>) => {
      await before(++number);
      return proposer.propose(...call);
    },
  });
}

describe('importKeys', () => {
  it('keeps existing keys, and replaces only those that differ with overwrite', async () => {
    const keys = cluster.keys('plan');
    await keys.set('same', [{ b: 1, a: 2 }]);
    await keys.set('other', 1);
    await keys.set('own', 1);
    const file = { same: [{ b: 1, a: 2 }], other: 2, fresh: 3 };
    const before = await stored('plan');
    expect(await load('plan', file, { dryRun: true, overwrite: true })).toMatchObject({
      added: ['fresh'],
      changed: ['other'],
      kept: [],
      unchanged: ['same'],
    });
    expect(await stored('plan')).toEqual(before);
    expect(await load('plan', file)).toMatchObject({ added: ['fresh'], kept: ['other'] });
    expect(await keys.get('other')).toMatchObject({ content: 1 });
    await load('plan', file, { overwrite: true, by: 'ops', reason: 'release' });
    expect(await keys.get('other')).toMatchObject({
      content: 2,
      createdBy: 'ops',
      reason: 'release',
    });
    expect(await keys.get('same')).toMatchObject({ version: 1 });
    expect(await keys.get('own')).toMatchObject({ content: 1 });
  });

  it.each(['json', 'yaml'] as const)(
    'keeps the order of fields in %s, also in an export',
    async (format) => {
      const [namespace, value] = [`order-${format}`, '[{"z":1,"404":2,"200":3}]'];
      await importKeys({
        proposer,
        namespace,
        format,
        content: `{"a":${value},"b":[{"z":1,"y":2}]}`,
      });
      expect(Buffer.from((await stored(namespace))[0][2], 'hex').toString()).toBe(value);
      await cluster.keys(namespace).set('c', { 9: 1, 10: 2 });
      const content = await exportKeys({ proposer, namespace, format });
      expect(content.match(/\$\w+/g)).toEqual(['$type', '$text', '$value']);
      await importKeys({ proposer, namespace: `to-${namespace}`, format, content });
      expect(await stored(`to-${namespace}`)).toEqual(await stored(namespace));
    },
  );

  it('compares JSON by value, but not rounded numbers or given bytes', async () => {
    const keys = cluster.keys('equal', {
      codec: { ...byteValues(), contentType: 'application/json' },
    });
    const texts = { a: '[{"y": 1.0, "x": "\\"1"}]', b: '9007199254740993', c: '[1]', d: '{' };
    for (const [key, text] of Object.entries(texts)) await keys.set(key, Buffer.from(text));
    const c = { $type: 'application/json', $text: '[ 1 ]' };
    const result = await load('equal', { a: [{ x: '"1', y: 1 }], b: 2 ** 53, c, d: 1 });
    expect([result.unchanged, result.kept]).toEqual([['a'], ['b', 'c', 'd']]);
  });

  describe('with a heap of 8 MiB', () => {
    const options = { proposer, namespace: 'limits' };
    beforeEach(() => {
      vi.stubEnv('NODE_OPTIONS', '--max-old-space-size=8');
      onTestFinished(() => void vi.unstubAllEnvs());
    });

    it.each([
      ['json', '{"a":1}', 32],
      ['env', 'a=1', 32],
      ['properties', 'a=1', 32],
      ['yaml', 'a: 1', 8],
    ] as const)('takes a %s file up to its limit on bytes', async (format, text, kib) => {
      const plan = (bytes: number) =>
        importKeys({ ...options, format, content: text.padEnd(bytes, '\n'), dryRun: true });
      expect((await plan(kib * 1024)).added).toEqual(['a']);
      await expect(plan(kib * 1024 + 1)).rejects.toThrow(
        new RegExp(`larger than ${kib} KiB.*split the file, or raise --max-old-space-size`),
      );
    });

    it.each(['\n', '\n#---\n'])('takes 1,000 keys with %j between them', async (between) => {
      const plan = (length: number) => {
        const content = Array.from({ length }, (_, at) => `k${at}=1`).join(between);
        return importKeys({ ...options, format: 'properties', content, dryRun: true });
      };
      expect((await plan(1000)).added).toHaveLength(1000);
      await expect(plan(1001)).rejects.toThrow('more than 1000 keys');
    });

    it('deletes no more keys than a file may have', async () => {
      for (const prefix of ['a.', 'b.']) await load('crowded', many(501), { prefix });
      await expect(load('crowded', { c: 1 }, { deleteMissing: true })).rejects.toThrow(
        'would delete more than 1000 keys',
      );
      expect(await stored('crowded')).toHaveLength(1002);
    });

    it('warns of an export that is too large for an import', async () => {
      await load('long', { a: 'x'.repeat(9000) });
      const onWarning = vi.fn();
      await exportKeys({ proposer, namespace: 'long', format: 'json', onWarning });
      await exportKeys({ proposer, namespace: 'long', format: 'yaml', onWarning });
      expect(onWarning.mock.calls).toEqual([[expect.stringContaining('an import takes 8 KiB')]]);
    });
  });

  it('splits by the number of keys and by their size, and reports progress', async () => {
    const steps: number[] = [];
    await load('many', many(1030), { onProgress: (written) => steps.push(written) });
    expect(steps).toEqual([1024, 1030]);
    await load('large', many(5, 'x'.repeat(400_000)));
    expect(await stored('large')).toHaveLength(5);
  });

  it.each([
    ['a key that is too long', { ['k'.repeat(2000)]: 1 }, /line 1: the key/],
    ['a value that no command holds', { big: 'x'.repeat(1_100_000) }, /'big'.*Nothing was written/],
  ])('writes nothing if %s follows 1,024 other keys', async (_, last, message) => {
    await expect(load('refused', { ...many(1030), ...last })).rejects.toThrow(message);
    expect(await stored('refused')).toEqual([]);
  });

  it('writes nothing if the quota has room for the first transaction only', async () => {
    // Each key counts 256 bytes besides its content.
    const small = await open({ data: ':memory:', settings: { maxBytes: 1500 * 257 } });
    const into = { proposer: small.proposer, overwrite: true };
    for (const dryRun of [true, false]) {
      await expect(load('quota', many(1501), { ...into, dryRun })).rejects.toMatchObject({
        code: 'ERR_QUOTA_EXCEEDED',
        outcome: 'not-applied',
      });
    }
    expect(await small.keys('quota').history('k0')).toEqual([]);
    expect((await load('quota', many(1490), into)).added).toHaveLength(1490);
    expect((await load('quota', many(1490, 2), into)).changed).toHaveLength(1490);
  });

  it('writes nothing if somebody writes a key between the comparison and the import', async () => {
    const racing = intercepted(() => cluster.keys('race').set('k1', 'theirs'));
    await expect(
      load('race', many(3), { proposer: racing, overwrite: true }),
    ).rejects.toMatchObject({ code: 'ERR_CONDITION', outcome: 'not-applied' });
    expect(await stored('race')).toHaveLength(1);
  });

  it('counts the written keys if a later transaction fails, and can be repeated', async () => {
    const racing = intercepted((number) => number === 2 && cluster.keys('late').set('k1029', 0));
    await expect(load('late', many(1030), { proposer: racing })).rejects.toMatchObject({
      outcome: 'unknown',
      message: expect.stringContaining('1024 of 1030 keys were written'),
    });
    const again = await load('late', many(1030));
    expect([again.added.length, again.kept]).toEqual([5, ['k1029']]);
  });

  it.each([{ dryrun: true }, { overwrite: 'false' }, { format: 'xml' }, { namespace: 'a/b' }])(
    'refuses the options %j',
    async (options) => {
      await expect(load('options', { a: 1 }, options as object)).rejects.toMatchObject({
        code: 'ERR_INVALID_OPTION',
      });
    },
  );
});

it('orderedJsonValues keeps the order of fields, and refuses what JSON cannot hold', async () => {
  const keys = cluster.keys('ordered', { codec: orderedJsonValues() });
  await keys.set('a', { z: 1, a: [{ y: 1, b: 2 }] });
  const { content } = await cluster.keys('ordered').get('a');
  expect(JSON.stringify(content)).toBe('{"z":1,"a":[{"y":1,"b":2}]}');
  await expect(keys.set('a', { at: new Date() })).rejects.toThrow(/Date/);
});

describe('exportKeys', () => {
  const odd = ['$value', '$text', '$type', '<<', '__proto__', 'no', '007', '.', '/', '#', '$', ' '];
  const marks = ['\n', '\r', '\\', '"', "'", '`', 'n', '\ufeff', '\u2028', '\u0085', '\0', '\t'];
  const text = fc.oneof(
    fc.string({ unit: 'binary' }),
    fc.string({ unit: fc.constantFrom(...odd, ...marks), maxLength: 4 }),
  );
  const value = fc.oneof(
    text,
    fc.double({ noNaN: true, noDefaultInfinity: true }),
    fc.jsonValue({ maxDepth: 3 }),
    fc.dictionary(text, text, { maxKeys: 3 }).map((one) => JSON.parse(JSON.stringify(one))),
    fc.constantFrom('\ud800', JSON.parse(`${'['.repeat(150)}${']'.repeat(150)}`)),
  );
  const asJson = (one: unknown) => ({
    content: jsonValues().encode(one),
    contentType: 'application/json',
  });
  const content = fc.oneof(
    { arbitrary: value.map(asJson), weight: 3 },
    fc.record(
      {
        content: fc.oneof(
          fc.uint8Array(),
          fc.oneof(text, fc.constant('1795292668348461057')).map((one) => Buffer.from(one)),
        ),
        contentType: fc.constantFrom('text/plain', 'application/json'),
      },
      { requiredKeys: ['content'], noNullPrototype: true },
    ),
  );
  const runs = {
    numRuns: Number(process.env['RUNS'] ?? 60),
  };
  let count = 0;

  it.each(['json', 'yaml'] as const)('writes %s that imports as the same bytes', async (format) => {
    const pair = fc.tuple(text.filter(Boolean), content);
    const pairs = fc.uniqueArray(pair, { minLength: 1, selector: ([key]) => key });
    const property = fc.property(pairs, async (all) => {
      const namespace = `from${count++}`;
      await proposeWrites(proposer, {
        writes: all.map(([key, one]) => ({ namespace, key, ...one })),
      });
      const file = Buffer.from(await exportKeys({ proposer, namespace, format }));
      await importKeys({ proposer, namespace: `to-${namespace}`, content: file, format });
      expect(await stored(`to-${namespace}`)).toEqual(await stored(namespace));
    });
    await fc.assert(property, runs);
  });

  it('writes a .env file that imports as the same strings, or refuses the key', async () => {
    const property = fc.property(text, async (one) => {
      const namespace = `from${count++}`;
      await load(namespace, { A: one, ['__proto__']: 'last' });
      const file = await exportKeys({ proposer, namespace, file: '.env', onWarning() {} }).catch(
        (error) => error,
      );
      if (file instanceof Error) {
        expect([one, file.message]).toEqual([
          expect.stringMatching(/['\0\r]|\\$/),
          expect.stringContaining("cannot hold the key 'A'"),
        ]);
        return;
      }
      await importKeys({ proposer, namespace: `to-${namespace}`, content: file, format: 'env' });
      expect(await stored(`to-${namespace}`)).toEqual(await stored(namespace));
    });
    await fc.assert(property, runs);
  });

  it('writes a .env file from which a shell reads the same values', async () => {
    const values = ['$(echo x) `echo y` "$A" \\n', "it's 5$\nor $ 6!", 'a\n\\b', ''];
    await load('shell', Object.fromEntries(values.map((one, at) => [`V${at}`, one])));
    const file = await exportKeys({ proposer, namespace: 'shell', format: 'env' });
    const read = execFileSync('sh', ['-c', `${file}printf '%s|' "$V0" "$V1" "$V2" "$V3"`]);
    expect(read.toString()).toBe(`${values.join('|')}|`);
  });

  it.each([
    ...["it's `id`", `'a' "b"`, "it's $(id)", "it's $[1]", "it's $1", '\r`id`', 'C:\\logs\\'].map(
      (one) => ['A', one],
    ),
    ['RANDOM', 'a[$(id)]'],
    ['PS4', '$(id)'],
  ])(
    'refuses %s=%j in a .env file, which a shell would run or a reader change',
    async (key, one) => {
      const namespace = `from${count++}`;
      await load(namespace, { [key]: one });
      await expect(exportKeys({ proposer, namespace, format: 'env' })).rejects.toThrow(`'${key}'`);
    },
  );

  it('warns once about the names in a .env file that a shell cannot read', async () => {
    await load('names', { db: { host: 'a' }, '1st': 'b', ENV: 'production' });
    const warnings: string[] = [];
    const onWarning = (message) => warnings.push(message);
    const file = await exportKeys({ proposer, namespace: 'names', format: 'env', onWarning });
    expect(file).toBe("1st='b'\nENV='production'\ndb.host='a'\n");
    expect(warnings).toEqual([expect.stringMatching(/shell cannot read names.*'1st' and 1 more/)]);
  });

  it.each(['json', 'yaml', 'env'] as const)(
    'joins the pieces of a long %s file',
    async (format) => {
      const namespace = `long-${format}`;
      await load(namespace, many(5, 'é'.repeat(10_000)));
      const content = await exportKeys({ proposer, namespace, format });
      expect((await importKeys({ proposer, namespace, format, content })).unchanged).toHaveLength(
        5,
      );
    },
  );

  it('writes a number into a .env file with a warning, and refuses a list', async () => {
    await load('number', { PORT: 80 });
    const warnings: string[] = [];
    const onWarning = (message: string) => void warnings.push(message);
    const options = { proposer, namespace: 'number', format: 'env', onWarning } as const;
    expect(await exportKeys(options)).toBe("PORT='80'\n");
    expect(warnings).toEqual([expect.stringMatching(/become text .*'PORT'/)]);
    await load('number', { PORTS: [80] });
    await expect(exportKeys(options)).rejects.toThrow(/'PORTS': its value is not a JSON string/);
  });

  it('removes the prefix that an import adds', async () => {
    await load('prefix', { a: 1 }, { prefix: 'eu/' });
    await load('prefix', { a: 2 });
    expect(await cluster.keys('prefix').get('eu/a')).toMatchObject({ content: 1 });
    const text = await exportKeys({ proposer, namespace: 'prefix', prefix: 'eu/' });
    expect(JSON.parse(text)).toEqual({ a: 1 });
  });
});

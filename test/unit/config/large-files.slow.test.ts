// Short files that stand for much work, and values that are long to print.
import { afterAll, expect, test } from 'vitest';
import { openCluster } from '../../../src/cluster/index.ts';
import { exportKeys, importKeys } from '../../../src/config/index.ts';
import { Slices, type Steps } from '../../../src/config/slices.ts';

const cluster = await openCluster({ data: ':memory:' });
const keys = { proposer: cluster.proposer, namespace: 'n', format: 'yaml' } as const;
afterAll(() => cluster.close());

function aliases(levels: number): string {
  const level = (at: number) => {
    const fields = [...'abcdefghij'].map((name) => `${name}: ${at === 0 ? 1 : `*a${at - 1}`}`);
    return `a${at}: &a${at} { ${fields.join(', ')} }`;
  };
  return Array.from({ length: levels }, (_, at) => level(at)).join('\n');
}

test('aliases for 111,110 keys are imported, however often their document is named', async () => {
  const document = Array(1000).fill(1).join();
  const { added } = await importKeys({ ...keys, content: aliases(5), document, dryRun: true });
  expect(added).toHaveLength(111_110);
});

test('the event loop turns while keys are built, so a signal ends an import there', async () => {
  const stop = new AbortController();
  // The last line would be refused, if the import got that far.
  const content = `${aliases(6)}\na5.a.a.a.a.a.a: 2`;
  const importing = importKeys({ ...keys, content, signal: stop.signal });
  for (let turn = 0; turn < 5; turn++) await new Promise(setImmediate);
  stop.abort();
  await expect(importing).rejects.toMatchObject({ code: 'ERR_ABORTED' });
});

test('a large call waits until the large one before it is released', async () => {
  const steps = [0, 0];
  const all = steps.map(() => Object.defineProperty(new Slices(), 'isDue', { value: true }));
  function* work(which: number): Steps {
    while (++steps[which] < 100) yield;
  }
  const [first, second] = all.map((slices, which) => slices.run(work(which)));
  await first;
  expect(steps).toEqual([100, 20]);
  all[0].release();
  await second;
  all[1].release();
  expect(steps).toEqual([100, 100]);
});

test('aliases cannot repeat the settings for profiles without a limit', async () => {
  const content = `${aliases(5)}\nspring.profiles.group: *a4`;
  await expect(importKeys({ ...keys, content, document: 'default' })).rejects.toThrow('over 1 MiB');
});

test.each([false, true])('YAML has a large value on one line (nested: %s)', async (nested) => {
  const value = Array.from({ length: 6000 }, (_, at) => ({ 'a: b': [at, 1e21, 'no\n"é"'] }));
  const content = JSON.stringify({ a: 1, 'b.large': value, 'b.z': [1] });
  await importKeys({ ...keys, format: 'json', content });
  const text = await exportKeys({ ...keys, nested });
  expect(text.split('\n').length).toBeLessThan(8);
  expect((await importKeys({ ...keys, content: text })).unchanged).toEqual(['a', 'b.large', 'b.z']);
});

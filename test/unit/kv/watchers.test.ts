// Which watchers a write wakes, and what it has to look at for that.
import { expect, test } from 'vitest';
import { Watchers } from '../../../src/kv/machine/watchers.ts';

function watch(watchers: Watchers, woken: string[], ...prefixes: string[]) {
  return prefixes.map((name) => watchers.wait({ name, isPrefix: true }, () => woken.push(name)));
}

test('a write wakes the watchers of all its prefixes once, and no others', () => {
  const [watchers, woken] = [new Watchers(), []];
  const [cancel] = watch(watchers, woken, 'n/b', '', 'n/a', 'n/a', 'n/c', 'n/ab', 'n/abc');
  cancel();
  watchers.notify(['n/ab', 'n/ab', 'n/b'], 0);
  expect(woken.sort()).toEqual(['', 'n/a', 'n/a', 'n/ab']);
  watchers.notify(['n/c'], 0);
  expect(woken.at(-1)).toBe('n/c');
});

test('a write is not compared with each watched prefix', () => {
  const watchers = new Watchers();
  watch(watchers, [], ...Array.from({ length: 1000 }, (_, user) => `n/user/${user}/`));
  let accesses = 0;
  const name = new Proxy(Object('n/stock/of/something'), {
    get(target, field) {
      accesses++;
      return typeof target[field] === 'function' ? target[field].bind(target) : target[field];
    },
  });
  watchers.notify([name], 0);
  expect(accesses).toBeGreaterThan(0);
  expect(accesses).toBeLessThan(10);
});

import { ManualClock } from 'coxswain/testkit';
import { expect, test } from 'vitest';
import { StoreSource } from '../../../src/maintenance/archive/store-source.ts';

test('a restore outlasts three seconds in which every download breaks off', async () => {
  const clock = new ManualClock();
  const endMs = clock.now() + 3000;
  async function* content() {
    yield Buffer.from('a');
    if (clock.now() < endMs) throw new Error('aborted');
    yield Buffer.from('b');
  }
  const store = { openObject: async () => ({ bytes: 2, content: content() }) };
  const source = new StoreSource(store, 'store', undefined, clock);
  expect(String((await clock.run(source.readStart('file', 9))).start)).toBe('ab');
});

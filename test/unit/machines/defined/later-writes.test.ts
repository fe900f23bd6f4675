import { expect, test } from 'vitest';
import { LaterWrites } from '../../../../src/machines/releases/outlines/later-writes.ts';

test('a busy list with the newest item first causes no full check of another table', () => {
  const writes = new LaterWrites(['feed', 'orders'], undefined);
  writes.isOpen = false;
  for (let count = 0; count < 700; count++) {
    writes.note({ kind: 'splice', field: 'feed', at: 0, inserted: 1, removed: 0 });
    writes.note({ kind: 'put', field: 'feed', key: 0 });
  }
  writes.note({ kind: 'put', field: 'orders', key: 'late' });
  expect(writes.wantsChanges).toBe(true);
  expect([writes.keysOf('feed'), writes.keysOf('orders')]).toEqual([undefined, new Set(['late'])]);
});

// `DueQueue` beside a sorted list.
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { DueQueue } from '../../../../src/machines/effects/outbox/due-queue.ts';

const compare = (one, other) => one.dueMs - other.dueMs || one.id - other.id;

test('a DueQueue gives its earliest item, after any additions and deletions', async () => {
  // Most items come later than the one before, so that the list and the heap are both used.
  const step = fc.oneof(
    fc.record({ laterMs: fc.integer({ min: -2, max: 5 }) }),
    fc.record({ deleted: fc.oneof(fc.constant(0), fc.nat()) }),
  );
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 200, size: 'max' }), (steps) => {
      const queue = new DueQueue((one, other) => compare(one, other) < 0);
      const sorted = [];
      let dueMs = 0;
      for (const [id, { deleted, laterMs }] of steps.entries()) {
        if (laterMs !== undefined) {
          dueMs += laterMs;
          sorted.push({ id, dueMs, at: 0 });
          queue.add(sorted.at(-1));
          sorted.sort(compare);
        } else if (sorted.length > 0) queue.delete(sorted.splice(deleted % sorted.length, 1)[0]);
        expect([queue.first?.id, queue.size]).toEqual([sorted[0]?.id, sorted.length]);
      }
    }),
  );
});

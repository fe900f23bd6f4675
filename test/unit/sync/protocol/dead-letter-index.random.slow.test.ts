// The index of dead letters says the same as reading all of them would.
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { DeadLetterIndex } from '../../../../src/sync/protocol/dead-letters/dead-letter-index.ts';
import { howMany } from '../../../support/how-many.ts';
import { Site } from '../../../support/sync/site.ts';

const step = fc.record({
  id: fc.nat(5),
  /** 0 deletes the letter. */
  revision: fc.nat(4),
  isRead: fc.boolean(),
});

test('the index follows dead letters that come and go, also as of earlier revisions', async () => {
  const property = fc.property(fc.array(step, { maxLength: 30, size: 'max' }), async (steps) => {
    const { machine, options } = await Site.create('eu');
    const index = new DeadLetterIndex(machine.siteLog);
    const letters = new Map<number, number>();
    const lowest: (number | undefined)[] = [undefined];
    for (const { id, isRead, revision } of steps) {
      const name = { namespace: '.sync', key: `letter ${id}` };
      const version = { namespace: 'n', key: `${id % 2}` };
      const letter = { from: 'us', ctx: { 'us@1': revision }, version };
      const content = revision === 0 ? {} : { content: Buffer.from(JSON.stringify(letter)) };
      await options.proposer.propose({ type: 'write', writes: [{ ...name, ...content }] });
      if (revision === 0) letters.delete(id);
      else letters.set(id, revision);
      lowest[machine.revision] = letters.size === 0 ? undefined : Math.min(...letters.values());
      if (!isRead) continue;
      expect(index.countFrom('us')).toBe(letters.size);
      const alike = [...letters.keys()].filter((each) => each % 2 === id % 2);
      expect(index.about(version)).toHaveLength(alike.length);
      expect(lowest.map((_, at) => index.lowest(at)['us@1'])).toEqual(lowest);
    }
  });
  await fc.assert(property, { numRuns: howMany(30, 300) });
});

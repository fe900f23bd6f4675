// The fast path for keys with one writer gives the labels of the general derivation.
import { expect, test } from 'vitest';
import {
  deriveMarks,
  labelsOfMarks,
  MarksChain,
  marksOfSoleWriter,
  withMarks,
} from '../../../src/conflicts/internal.ts';
import { createPrng, nextFloat } from '../../../src/lib/prng.ts';
import { hybridTimeOf } from '../../../src/versions/internal.ts';
import { howMany } from '../../support/how-many.ts';

const NAMES = ['a', 'a', 'b', '10', '9', 'é', '__proto__', 'toString'];
const LEAVES = ['1', '1', '1.0', '"1"', 'null', '[1]', '[{"a":1}]', '{}', '12345678901234567891'];

test('the fast path gives the same label as the general derivation, or none', () => {
  const prng = createPrng(1);
  const pick = (list) => list[Math.floor(nextFloat(prng) * list.length)];
  const rarely = () => nextFloat(prng) < 0.03;
  const field = () =>
    `"${pick(NAMES)}":${nextFloat(prng) < 0.25 ? `{${field()},${field()}}` : pick(LEAVES)}`;
  const histories = howMany(100, 5000);
  let fastCount = 0;
  for (let history = 0; history < histories; history++) {
    const older = [];
    const fields = [field(), field(), field(), field()];
    const others = rarely() ? { 'us@1': 3 } : {};
    let ms = 1_800_000_000_000;
    for (let revision = 1; revision < 120; revision += pick([1, 20])) {
      fields[pick([0, 1, 2, 3])] = field();
      ms += rarely() ? -500 : pick([0, 1, 70_000]);
      const dot = { site: 'eu@1', revision };
      const version = {
        kind: 'write',
        content: Buffer.from(rarely() ? pick(['{', '[]']) : `{${fields}}`),
        parents: older.slice(0, 1).map(({ stamp }) => stamp.dot),
        stamp: { dot, ctx: { ...others, 'eu@1': revision }, hlc: hybridTimeOf(ms, revision) },
        ...(rarely() && { labels: pick([older[0]?.labels, { 'field-marks': 'own' }, { a: '' }]) }),
        ...(rarely() && { settled: true }),
      };
      if (rarely()) older.splice(1);
      const marked = deriveMarks(version, { older, isLocal: () => history % 2 === 0 });
      const general = marked && labelsOfMarks(marked, { ctx: version.stamp.ctx, version });
      const chain = new MarksChain(version);
      older.every((previous) => chain.add(previous));
      const fast = marksOfSoleWriter(chain.versions);
      if (fast !== undefined) {
        fastCount++;
        expect(fast, `history ${history}`).toEqual(general);
      }
      older.unshift(general && pick([true, false]) ? withMarks(version, general) : version);
    }
  }
  expect(fastCount).toBeGreaterThan(histories * 6);
});

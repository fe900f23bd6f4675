// Whole sites that replicate to each other, in virtual time. `npm run sim -- sites` runs more of
// them.
import { describe, expect, it } from 'vitest';
import {
  drawForkPlan,
  drawImagesPlan,
  drawLinksPlan,
  drawPlan,
  drawUnequalPlan,
} from '../../tools/sim/sites/draw-plan.ts';
import { simulateMerges } from '../../tools/sim/sites/simulate-merges.ts';
import { simulateSites } from '../../tools/sim/sites/simulate-sites.ts';

/** `npm run tool -- search` runs hundreds of others. */
const SEEDS = 5;
/**
 * In the first one, a site was put back, and only peers that had never asked it knew the lost
 * writes. In the next two, an old version brought back a key that had been deleted: because it was
 * deleted twice, or because its author had heard of a site whose log was not read to the end.
 *
 * In the fourth and the fifth, a batch left out what the site had known before it was put back, or
 * before it had noticed that. In the sixth one, a version had waited for its time while a scan left
 * out the deletion that came after it. In the last one, a peer had seen writes that were new after
 * a restore, and the site took them for a part of the lost history.
 */
const FOUND = [4_006_135, 5_011_057, 4_020_400, 9_009_535, 9_517_492, 9_505_935, 12_014_152];
/** Here a batch arrives after the next one, which few seeds have. */
const LATE_BATCH = 140;
/** Here users go to every limit. */
const EXTREMES = 22;
/** Here a deletion wins a merge, a user writes over that, and the merge's record is replaced. */
const MERGED_DELETION = 1087;
/** Here a key is created and deleted again, and that deletion loses to a write of another site. */
const LOSING_DELETION = 79;
/**
 * In the first, a peer's cursor names a clone at a shared revision. In the others, the original has
 * an election at the very revision of its clone's image.
 */
const CLONES = [126_000_035, 126_000_469, 126_000_623];
/** Here two histories create one field, and each copy of that field is removed at another site. */
const REMOVED_TWICE = 126_100_737;
/** Here a deletion reaches a site only through a peer that copied all keys after the deletion. */
const RELAYED_DELETION = 126_200_489;
/** Here two members of an idle site tell its peer different checkpoints, by turns. */
const TWO_CHECKPOINTS = 127_000_585;
/** Here only one member of a site is sent a change that it already has from a third site. */
const RELAYED_CHANGE = 144_000_093;
/** Here a member keeps an old header, which must not replace the status that another has stored. */
const OLD_HEADER = 152_000_041;
/** Here only one member of a site is sent a loser that it already has from a third site. */
const RELAYED_LOSER = 92_000_241;
/** Here sites whose clocks are minutes apart have to order the writes of one field alike. */
const WRONG_CLOCKS = [197, 277, 353];

describe('sites that replicate to each other', () => {
  it('agree in the end and lose no write, whatever messages and processes suffer', async () => {
    const named = [LATE_BATCH, EXTREMES, MERGED_DELETION, LOSING_DELETION, OLD_HEADER];
    for (const seed of [...Array(SEEDS).keys(), ...named, ...FOUND]) {
      const { broken } = await simulateSites(drawPlan(seed));
      expect(broken, `npm run sim -- sites --seed ${seed}`).toBeUndefined();
    }
  });

  it('recover the writes that they have skipped because a restore was noticed late', async () => {
    for (const plan of [drawPlan(2920), ...[8, 32, 45, 55, 69, 81, 91].map(drawForkPlan)]) {
      expect((await simulateSites(plan)).broken, `seed ${plan.seed}`).toBeUndefined();
    }
  });

  it('pass on the deletion of a key that they never had', async () => {
    expect((await simulateSites(drawForkPlan(RELAYED_DELETION))).broken).toBeUndefined();
  });

  it('keep both histories of a restored or cloned site, without the fallback', async () => {
    for (const seed of [...Array(SEEDS).keys(), ...CLONES, REMOVED_TWICE, TWO_CHECKPOINTS]) {
      const { broken } = await simulateSites(drawImagesPlan(seed));
      expect(broken, `npm run sim -- sites --story images --seed ${seed}`).toBeUndefined();
    }
  });

  it.each(['unequal', 'devices'])('share only the right keys in the story %s', async (story) => {
    for (const seed of [2300, 2301, 2302]) {
      const { broken } = await simulateSites(drawUnequalPlan(seed, story === 'devices'));
      expect(broken, `npm run sim -- sites --story ${story} --seed ${seed}`).toBeUndefined();
    }
  });

  it('say only what is true, behind round robin and on one-way links', async () => {
    for (const seed of [1000, 1007, RELAYED_CHANGE, RELAYED_LOSER]) {
      const { broken, events } = await simulateSites(drawLinksPlan(seed));
      expect(broken, `npm run sim -- sites --story links --seed ${seed}`).toBeUndefined();
      expect(events['judged: status']).toBeGreaterThan(0);
      expect(events['judged: wait']).toBeGreaterThan(0);
    }
  });

  it('lose no field of an object, whichever versions cross or never arrive', async () => {
    for (const seed of [...Array(20).keys(), ...WRONG_CLOCKS]) {
      const { broken } = await simulateMerges(drawPlan(seed, true));
      expect(broken, `npm run sim -- sites --story merges --seed ${seed}`).toBeUndefined();
    }
  });

  it('do the same again from the same seed', async () => {
    const lines = [[], []];
    for (const each of lines) await simulateSites(drawPlan(3), (line) => each.push(line));
    expect(lines[0]).toEqual(lines[1]);
  });
});

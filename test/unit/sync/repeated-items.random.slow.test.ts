// Three sites add items to a set, also ones that it has, and remove all copies of an item.
import { defaultMerge } from 'coxswain/conflicts';
import { expect, test } from 'vitest';
import { createPrng, nextFloat } from '../../../src/lib/prng.ts';
import { covers } from '../../../src/versions/internal.ts';
import { howMany } from '../../support/how-many.ts';
import { MergingSites } from '../../support/sync/merging-sites.ts';

const NAMES = ['eu', 'us', 'ap'];
const ROLES = ['author', 'editor', 'owner'];

test.each(Array.from({ length: howMany(25, 2000) }, (_, seed) => seed))(
  'each item is as one of its latest edits has left it: seed %i',
  async (seed) => {
    const prng = createPrng(seed);
    const pick = (list) => list[Math.floor(nextFloat(prng) * list.length)];
    const options = { receiver: { resolver: defaultMerge({ arrays: 'set' }) } };
    const sites = await MergingSites.open({ eu: options, us: options, ap: options });
    await sites.set('eu', { roles: ROLES });
    await sites.exchange(1);
    const edits = ROLES.map((role) => ({ role, isAdded: true, ...sites.at.eu.latest('k').stamp }));
    const judge = (site) => {
      for (const role of ROLES) {
        const seen = edits.filter(
          (edit) => edit.role === role && covers(site.latest('k').stamp.ctx, edit.dot),
        );
        const standing = seen.filter(
          (edit) => !seen.some((other) => other !== edit && covers(other.ctx, edit.dot)),
        );
        expect(
          standing.map(({ isAdded }) => isAdded),
          role,
        ).toContain(site.get('k').roles.includes(role));
      }
    };
    for (let step = 0; step < 40; step++) {
      const [name, other, role] = [pick(NAMES), pick(NAMES), pick(ROLES)];
      const { roles } = sites.at[name].get('k');
      if (name !== other && pick([true, true, false])) await sites.send(other, name);
      else {
        const isAdded = !roles.includes(role) || pick([true, false]);
        await sites.set(name, {
          roles: isAdded ? [...roles, role] : roles.filter((each) => each !== role),
        });
        edits.push({ role, isAdded, ...sites.at[name].latest('k').stamp });
      }
      judge(sites.at[name]);
    }
    await sites.settled();
    judge(sites.at.eu);
  },
);

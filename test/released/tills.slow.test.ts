// The data that 0.7.0 and 0.8.0 have written with make-tills.ts.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { freeAddress, open, PATIENTLY } from '../support/open-cluster/members.ts';
import { TILLS, tillOptions } from './tills.ts';
import { clockAfter, unpack } from './unpack.ts';

const ORDERS = [
  'offline/1',
  'offline/9',
  'restored/1',
  'restored/2',
  'restored/3',
  'restored/9',
  'stolen/1',
];

async function ordersAt(site) {
  const all = await Promise.all([...ORDERS, 'stolen/9'].map((key) => site.keys('orders').get(key)));
  return all.flatMap((version) => version?.key ?? []);
}

describe.each(['4cfa235', '2510727'])('the data of %s', (release) => {
  test.each(['log', 'snapshot'])(
    'the grants, secrets and unsent orders in a %s are whole',
    async (folder) => {
      const root = unpack(`tills-${release}`);
      const { madeMs, secrets } = JSON.parse(readFileSync(join(root, 'expected.json'), 'utf8'));
      const clock = clockAfter(madeMs);
      const addresses = await Promise.all(Array.from({ length: 5 }, () => freeAddress()));
      const options = tillOptions(join(root, folder), addresses);
      const office = await open({ ...options.office, clock });
      const [offline, restored, stolen] = await Promise.all(
        TILLS.map((name) => open({ ...options.till(name, secrets[name]), clock })),
      );
      await expect.poll(() => stolen.sync.peers()[0].state, PATIENTLY).toBe('refused');
      for (const site of [offline, restored, office]) {
        await expect.poll(() => ordersAt(site), PATIENTLY).toEqual(ORDERS);
        await expect
          .poll(() => site.keys('prices').get('tea'), PATIENTLY)
          .toMatchObject({ content: 350 });
      }
      await expect(offline.keys('prices').set('tea', 0)).rejects.toThrow('may not write');
      expect(await ordersAt(stolen)).toContain('stolen/9');
    },
  );
});

// The README's promise: one crashed, sick or damaged member of three stops nobody else.
import { describe, expect, test } from 'vitest';
import { keysOf, SICKNESSES, withHosts, wreck } from '../support/cluster/hosts.ts';

const FAULTS = {
  ...SICKNESSES,
  'has crashed': (host) => host.kill(),
  'is damaged': (host) => {
    wreck(host);
    host.start();
  },
};

describe.each(['leader', 'one'])('the other members and a worker write and read', (role) => {
  const name = role === 'one' ? 'a follower' : 'the leader';

  test.each(Object.keys(FAULTS))(`while ${name} %s`, (fault) =>
    withHosts({ features: ['workers'] }, async ({ world, ...hosts }) => {
      const others = world.everyone.filter((host) => host !== hosts[role]);
      FAULTS[fault](hosts[role]);
      for (let round = 0; round < 4; round++) {
        await Promise.all(others.map((host) => keysOf(host).set(host.id, round)));
        const read = others.flatMap((host) => others.map(({ id }) => keysOf(host).get(id)));
        expect(await Promise.all(read)).toMatchObject(Array(9).fill({ content: round }));
        await world.wait(2500);
      }
    }),
  );
});

test('a holder of a read lease whose disk hangs delays no write beyond 1.25 leases', () =>
  withHosts({ member: { readLeaseMs: 100 } }, async ({ leader, one, world }) => {
    const read = () => keysOf(one).get('0', { consistency: 'lease' }).catch(String);
    const slowestWriteMs = async () => {
      let slowestMs = 0;
      for (let count = 0; count < 100; count++) {
        void read();
        const startMs = world.clock.now();
        await keysOf(leader).set('last', count);
        slowestMs = Math.max(slowestMs, world.clock.now() - startMs);
      }
      return slowestMs;
    };
    const usualMs = await slowestWriteMs();
    SICKNESSES['has a hung disk'](one);
    const pauseMs = await slowestWriteMs();
    expect(pauseMs).toBeGreaterThan(usualMs + 25);
    expect(pauseMs).toBeLessThanOrEqual(usualMs + 125);
  }));

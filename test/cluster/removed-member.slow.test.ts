// A member that knows of its removal does not let calls wait for a leader.
import { expect, test } from 'vitest';
import { operated } from '../support/cluster/operated.ts';

test('a removed member refuses calls at once, and still answers local reads', async () => {
  const { at, clock, lead, run } = await operated({});
  await lead('a');
  const keys = at('c').keys('app');
  await run(keys.set('colour', 'red'));
  await run(at('a').node.changeMembers({ remove: ['c'] }));
  await clock.advance(5000);
  const startMs = clock.now();
  for (const call of [() => keys.set('colour', 'blue'), () => keys.get('colour')]) {
    const error = await run(call().catch((it) => it));
    expect(error).toMatchObject({ code: 'ERR_NO_LEADER', outcome: 'not-applied' });
    expect(error.message).toContain('was removed');
  }
  expect(clock.now() - startMs).toBeLessThan(100);
  expect((await run(keys.get('colour', { consistency: 'local' }))).content).toBe('red');
});

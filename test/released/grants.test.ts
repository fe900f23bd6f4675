// What 0.9.0 stores about a device's grants, and about the wait after a restore.
import { expect, test } from 'vitest';
import { NAMESPACES, openHub } from '../support/sync/open-hub.ts';

const ACCESS = `{"format":1,"denied":["prices","north"],
"hubs":[["hub",[["prices","read"],["shop","write"],["north","none"]]]]}`;
const RESTORED = '{"format":1,"cause":"point-in-time"}';

test('the records of 0.9.0 refuse writes, and keep a site waiting', async () => {
  const { openTill, world } = await openHub();
  world.lines.cut('hub');
  const { engine, machine, proposer } = await openTill();
  await world.value(engine.close());
  const writes = Object.entries({ access: ACCESS, restored: RESTORED }).map(([key, text]) => {
    return { namespace: '.sync', key, content: Buffer.from(text) };
  });
  await proposer.propose({ type: 'write', writes });
  const till = await openTill({ machine });
  const answers = [...NAMESPACES, 'north'].map((each) => till.engine.mayWrite(each));
  expect(answers).toEqual([false, true, false]);
  await expect(till.keys('north').set('a', 1)).rejects.toMatchObject({ code: 'ERR_ACCESS_DENIED' });
  expect([till.engine.pendingRestore, till.status().state]).toEqual(['point-in-time', 'waiting']);
});

import { renewLeases } from 'coxswain/kv';
import { expect, test } from 'vitest';
import { setUp } from '../../support/kv/proposer.ts';

test('KvClient grants, renews and revokes leases', async () => {
  const { client, kv } = await setUp();
  const lease = await client.grant(100);
  await client.set('key', 1, { lease });
  kv.timeMs += 90;
  await client.renew(lease);
  kv.timeMs += 90;
  kv.tick();
  expect((await client.get('key'))?.content).toBe(1);
  await client.revoke(lease);
  await client.revoke(lease);
  expect(await client.get('key')).toBeUndefined();
  await expect(client.renew(lease)).rejects.toMatchObject({ code: 'ERR_CONDITION' });
});

test('wrong arguments and full tables reject calls for leases', async () => {
  const { client } = await setUp({ maxLeases: 1 });
  await expect(client.grant(0)).rejects.toMatchObject({ code: 'ERR_INVALID_OPTION' });
  await expect(client.renew('1' as never)).rejects.toMatchObject({ code: 'ERR_INVALID_OPTION' });
  await client.grant(100);
  await expect(client.grant(100)).rejects.toMatchObject({ code: 'ERR_QUEUE_FULL' });
});

test('many leases need few commands', async () => {
  const { client } = await setUp();
  const leases: number[] = [];
  for (let at = 0; at < 1500; at++) leases.push(await client.grant(100));
  await client.revoke(leases[1200] ?? 0);
  const { propose } = client.proposer;
  let sent = 0;
  const counting = Object.assign(client.proposer, {
    propose: (...command: Parameters<typeof propose>) => {
      sent++;
      return propose(...command);
    },
  });
  expect(await renewLeases(counting, leases)).toEqual([leases[1200]]);
  expect(sent).toBe(2);
});

// What the operator of a hub can do with the commands alone.
import { expect, test } from 'vitest';
import { start } from '../support/cli.ts';
import { GRANTS, HUB, leaveConflict, openTill } from '../support/open-cluster/hub.ts';
import { freeAddress, open, PATIENTLY, tempFolder } from '../support/open-cluster/members.ts';
import { mounted } from '../support/open-cluster/shared.ts';

const run = (url, ...words) => start([...words, '--url', url]).ended;

test('peers shows each device as current, whichever member that device calls', async () => {
  const ids = ['a', 'b', 'c'];
  const hubs = [];
  const [list, urls] = [[], []];
  for (const [at, id] of ids.entries()) {
    list.push(`${id}=${await freeAddress()}`);
    urls.push(await mounted((request, response) => hubs[at].handler(request, response)));
  }
  const common = { ...HUB, members: list.join(), httpUrls: urls };
  hubs.push(...(await Promise.all(ids.map((id) => open({ ...common, id, data: tempFolder() })))));
  await Promise.all(hubs.map((hub) => hub.ready()));
  for (const [at, url] of urls.entries()) {
    const { secret } = await hubs[at].sync.devices.add(`till-${at}`, { grants: GRANTS });
    await openTill(url, `till-${at}`, secret);
  }
  const current = async () => (await run(urls[0], 'peers')).out.match(/device +current/g)?.length;
  await expect.poll(current, PATIENTLY).toBe(3);
});

test('an admin deletes the record of a conflict, and cannot write one', async () => {
  const hub = await open({ ...HUB, data: ':memory:' });
  const url = await mounted(hub.handler);
  await leaveConflict(hub, url, 'till');
  const records = hub.keys('south.orders.conflicts');
  const names = [];
  for await (const { key } of records.list()) names.push(`south.orders.conflicts/${key}`);
  expect(names).toHaveLength(1);
  expect((await run(url, 'set', names[0], '1', '--force')).complaint).toContain('only members');
  expect(await run(url, 'delete', names[0])).toMatchObject({ code: 0 });
  for await (const { key } of records.list()) expect.unreachable(key);
});

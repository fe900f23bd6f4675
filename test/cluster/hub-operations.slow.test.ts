// What an operator does with a hub: commands, endpoints, metrics and a shared data directory.
import { ConflictStore } from 'coxswain/sync';
import { expect, test } from 'vitest';
import { checkClusterOptions } from '../../src/cluster/options/check-options.ts';
import { start } from '../support/cli.ts';
import { GRANTS, HUB, leaveConflict, openTill, untilState } from '../support/open-cluster/hub.ts';
import { listOf, open, PATIENTLY } from '../support/open-cluster/members.ts';
import { answerOf, mounted, sharedFolder } from '../support/open-cluster/shared.ts';

async function served(options = {}) {
  const hub = await open({ data: ':memory:', ...HUB, ...options });
  await hub.ready();
  return { hub, url: await mounted(hub.handler) };
}

const run = (url: string, line: string) =>
  start(['devices', ...line.split(' '), '--url', url]).ended;

test('the commands add a device, rotate its secret, replace its grants and revoke it', async () => {
  const { hub, url } = await served();
  const name = 'süd/1?';
  const first = (await run(url, `add ${name} --read catalogue,prices --write south.*`)).out.trim();
  expect((await run(url, 'list')).out).toMatch(
    /süd\/1\? +catalogue,prices +south\.\* +1 +0 +never/,
  );
  const { secret } = JSON.parse((await run(url, `update ${name} --new-secret --json`)).out);
  const old = await openTill(url, name, first);
  await untilState(old, 'current');
  await expect.poll(async () => (await run(url, 'list')).out, PATIENTLY).toMatch(/ 2 +0 +\d{4}-/);
  await run(url, `update ${name} --retire-secrets`);
  await old.keys('south.orders').set('late', 1);
  await untilState(old, 'refused');
  await old.close();
  const till = await openTill(url, name, secret);
  await untilState(till, 'current');
  expect((await run(url, `update ${name} --read south.*`)).out).toContain('south.*; write: -');
  expect(await hub.sync.devices.list()).toMatchObject([{ grants: [{ may: 'read' }], secrets: 1 }]);
  expect(await run(url, `remove ${name}`)).toMatchObject({ code: 0 });
  await untilState(till, 'refused');
  expect((await run(url, 'list --json')).out).toBe('[]\n');
});

test('a mistaken command or request names its cause, and changes no device', async () => {
  const { hub, url } = await served();
  await hub.sync.devices.add('till', { grants: GRANTS });
  const before = await hub.sync.devices.list();
  for (const [line, cause] of [
    ['add other', '--read, --write or both'],
    ['add till --read a', 'already exists'],
    ['add other --read a*b', "one final '*'"],
    ['update till', 'exactly one change'],
    ['update till --read a --new-secret', 'exactly one change'],
    ['remove other', "no device 'other'"],
  ]) {
    expect(await run(url, line)).toMatchObject({
      code: 2,
      complaint: expect.stringContaining(cause),
    });
  }
  for (const [method, path, body] of [
    ['POST', '', '{"grants":[]}'],
    ['POST', '', '{"site":"other"}'],
    ['POST', '/till', '{"newSecret":"false"}'],
    ['POST', '/till', '{"newSecret":true,"grants":[]}'],
    ['DELETE', '/till?dryRun'],
    ['DELETE', ''],
  ]) {
    expect(await answerOf(`${url}/v1/devices${path}`, { method, body })).toMatch(/^400 /);
  }
  expect(await hub.sync.devices.list()).toEqual(before);
  const plain = await served({ devices: false });
  expect((await run(plain.url, 'list')).complaint).toContain('COXSWAIN_DEVICES=true');
});

test('a hub counts the conflicts of absent devices after a restart, in one series', async () => {
  const options = (await listOf('a'))('a');
  const first = await served(options);
  for (const site of ['till-1', 'till-2']) await leaveConflict(first.hub, first.url, site);
  const counts = { 'till-1': 1, 'till-2': 1 };
  expect(Object.fromEntries(first.hub.sync.openConflicts())).toEqual(counts);
  await first.hub.sync.devices.remove('till-2');
  await first.hub.close();
  const { hub, url } = await served(options);
  expect(Object.fromEntries(hub.sync.openConflicts())).toEqual(counts);
  const metrics = await answerOf(`${url}/metrics`);
  expect(metrics).toMatch(/conflicts\w*\{.*peer="all devices".*\} 2$/m);
  expect(metrics).not.toContain('till-');
});

test('each process of a shared data directory serves devices, also after a takeover', async () => {
  const { join } = await sharedFolder(HUB);
  const [holder, other] = [await join(), await join()];
  await other.ready();
  const url = await mounted(other.handler);
  const till = await openTill(url, 'till', (await run(url, 'add till --write south.*')).out.trim());
  await untilState(till, 'current');
  await holder.close();
  await till.keys('south.orders').set('tea', 350);
  await till.sync.waitFor('office');
  expect((await other.keys('south.orders').get('tea'))?.content).toBe(350);
});

test('COXSWAIN_DEVICES makes a hub', () => {
  const isHub = (COXSWAIN_DEVICES: string) =>
    checkClusterOptions({ data: 'data' }, { COXSWAIN_DEVICES }).sites.devices;
  expect([isHub('true'), isHub('false')]).toEqual([true, false]);
});

test('the command conflicts lists the records of a site, and shows a loser', async () => {
  const { hub, url } = await served();
  for (const site of ['till', 'süd']) await leaveConflict(hub, url, site);
  const conflicts = (...words) => start(['conflicts', ...words, '--url', url]).ended;
  const store = new ConflictStore({ proposer: hub.proposer, namespace: 'south.orders' });
  await store.resolve((await store.about('süd'))[0], { type: 'target', by: 'ann' });
  const { out } = await conflicts('south.orders');
  expect(out).toMatch(/office won +süd: "from the till"\n.* open +till: "from the till"\n$/);
  expect(JSON.parse((await conflicts('south.orders', '--open', '--json')).out).key).toBe('till');
  const { id, key, hasLoser } = JSON.parse((await conflicts('south.orders/süd', '--json')).out);
  expect([key, hasLoser]).toEqual(['süd', true]);
  const shown = (await conflicts('south.orders', '--id', id)).out;
  expect(shown).toMatch(/süd at [^\n]*, lost:\n"from the till"\n/);
  expect(shown).toMatch(/office at [^\n]*Z:\n"from the office"\n/);
  const missing = await conflicts('south.orders', '--id', 'none');
  expect(missing.complaint).toContain("the conflict 'none' does not exist");
});

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { replayMachine } from 'coxswain';
import { expect, test } from 'vitest';
import { encodeValue, FAILED, WATCH } from '../../../src/http/protocol/index.ts';
import { seatsMachine, valuesOf } from '../../support/defined/seats.ts';
import { connected, listen, sendCalls, served, stop, until } from '../../support/http/served.ts';
import { open, tempFolder } from '../../support/open-cluster/members.ts';

const secret = (name: string) => `${name}-0123456789abcdef`;
const lastOf = ({ values }, value) => until(() => expect(values.at(-1)).toEqual(value));

async function servedSeats(options = {}) {
  const { runs, Seats } = seatsMachine();
  const world = await served({ stateMachine: () => replayMachine(Seats), ...options });
  const through = async (urls) => Seats.on(await connected({ urls }));
  return { ...world, direct: Seats.on(world.leader), runs, Seats, through };
}

async function memberWith(options = {}) {
  const { runs, Seats } = seatsMachine();
  const machines = { seats: Seats };
  const member = await open({ data: ':memory:', machines, ...options });
  await member.ready();
  const { url } = await listen(member.handler);
  const worker = (more = {}) => open({ urls: url, machines, ...more });
  return { runs, seats: member.machines.seats, url, worker };
}

test('the watches of a member and of its workers share one evaluation', async () => {
  const { runs, seats, worker } = await memberWith();
  const workers = [await worker(), await worker()];
  const all = [seats, ...workers.map(({ machines }) => machines.seats)];
  const watches = all.flatMap((each) => [1, 2, 3].map(() => valuesOf(each.all.watch())));
  for (const watch of watches) await lastOf(watch, new Set());
  await seats.hold('1A');
  for (const watch of watches) await lastOf(watch, new Set(['1A']));
  expect(new Set(watches.map(({ values }) => values[1])).size).toBe(9);
  expect(runs.all).toBe(2);
  await workers[0].close();
  expect(await watches[3].ended).toBeUndefined();
});

test('2,000 different watches of a client share a few connections', async () => {
  const { direct, members, through, url } = await servedSeats();
  let connections = 0;
  members.a.server.on('connection', () => connections++);
  const seats = await through(url);
  const watches = Array.from({ length: 2000 }, (_, at) => valuesOf(seats.isHeld.watch(`${at}`)));
  for (const watch of watches) await lastOf(watch, false);
  await direct.hold('1234');
  await lastOf(watches[1234], true);
  expect(watches.flatMap(({ values }) => values)).toHaveLength(2001);
  expect(connections).toBeLessThan(10);
});

test('a watch does not go back when its client moves to a member that lags', async () => {
  const { cluster, direct, leader, members, through } = await servedSeats({
    size: 3,
    handler: { urls: [] },
  });
  const lagging = cluster.ids.find((id) => id !== leader.id);
  const seats = await through([members[leader.id].url, members[lagging].url]);
  const stale = valuesOf((await through(members[lagging].url)).count.watch());
  const watch = valuesOf(seats.count.watch());
  await lastOf(stale, 0);
  cluster.network.isolate(lagging);
  await direct.hold('1A');
  await lastOf(watch, 1);
  const { readsBegun } = cluster.node(lagging).metrics().counters;
  stop(members[leader.id].server);
  await until(() =>
    expect(cluster.node(lagging).metrics().counters.readsBegun).not.toEqual(readsBegun),
  );
  await direct.hold('1B');
  cluster.network.heal();
  await lastOf(watch, 2);
  expect(watch.values.filter((_, at) => at > 0 || watch.values[0] > 0)).toEqual([1, 2]);
});

test('a watch of a client outlasts an outage of all members, and repeats no result', async () => {
  const { cluster, mount, Seats, through, url } = await servedSeats();
  const watch = valuesOf((await through(url)).count.watch());
  await lastOf(watch, 0);
  await cluster.stop('a');
  const node = await cluster.start('a');
  mount('a');
  await Seats.on(node).hold('1A');
  await lastOf(watch, 1);
  expect(watch.values).toEqual([0, 1]);
});

test('a watch gets nothing once the right to its machine is withdrawn', async () => {
  const tokens = join(tempFolder(), 'tokens.json');
  const grant = (namespaces: string[]) =>
    writeFileSync(
      tokens,
      JSON.stringify([{ name: 'app', token: secret('app'), may: 'read', namespaces }]),
    );
  grant(['seats']);
  const { seats, worker } = await memberWith({ tokens });
  const { count } = (await worker({ token: secret('app') })).machines.seats;
  const watch = valuesOf(count.watch());
  await lastOf(watch, 0);
  grant(['other']);
  await until(() => expect(count()).rejects.toThrow('no permissions'));
  await seats.hold('1A');
  expect([await watch.ended, watch.values]).toMatchObject([{ code: 'ERR_ACCESS_DENIED' }, [0]]);
  await expect(count.watch().next()).rejects.toMatchObject({ code: 'ERR_ACCESS_DENIED' });
});

test('different live queries count against maxWatchers, and equal ones once', async () => {
  const { through, url } = await servedSeats({ handler: { maxWatchers: 2 } });
  const seats = await through(url);
  const firstOf = (names: string) => [...names].map((seat) => seats.isHeld.watch(seat).next());
  expect(await Promise.all(firstOf('aaab'))).toHaveLength(4);
  await expect(Promise.all(firstOf('abc'))).rejects.toThrow('maxWatchers is 2');
});

test('a malformed live query fails alone, and a poll for keys is refused', async () => {
  const { url } = await memberWith();
  const queries = [
    { type: 'lock', lock: '' },
    { type: 'machine', machine: 'x', call: ['a', 0, 0] },
    ['count', 0, 0],
  ];
  const items = [Uint8Array.of(0xc1), ...queries.map(encodeValue)].map((bytes) => [bytes, '']);
  const [[, replies]] = await sendCalls(url, [[WATCH, 0, ['id', items]]]);
  expect(replies.map(([, [, { code }]]) => code)).toEqual([
    'ERR_FRAME',
    'ERR_INVALID_OPTION',
    'ERR_VERSION_UNSUPPORTED',
    'ERR_INVALID_OPTION',
  ]);
  expect((await sendCalls(url, [[WATCH, 0, ['id', [[7, '']]]]]))[0][0]).toBe(FAILED);
});

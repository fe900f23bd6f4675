// `coxswain resolve` and the path `/v1/machine-states/NAME`, against members in a dispute.
import { setImmediate as turn } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { start } from '../../support/cli.ts';
import { First, Shouting } from '../../support/cluster/seats.ts';
import { testCluster } from '../../support/cluster/test-cluster.ts';
import { ask, listen } from '../../support/http/served.ts';
import { open } from '../../support/open-cluster/members.ts';

/** The code of c has booked 1A, and that of a and b has booked 2A. */
async function disputed(name = 'box') {
  const cluster = await testCluster({ machines: { [name]: First }, workers: 0 });
  const { clock, members, run } = cluster;
  const box = (at) => members[at].machines[name];
  for (const id of 'ab') {
    await cluster.stop(id);
    await run((await cluster.start(id, { machines: { [name]: Shouting } })).ready());
  }
  const { node } = await cluster.leader();
  if (node.id !== 'c') await run(node.transferLeadership('c'));
  await clock.advance(1000);
  await run(box(2).hold(1e9));
  await run(box(2).book(['1A', 'Ann']));
  cluster.isolate('c');
  await run(box(0).book(['2A', 'Ben']));
  cluster.heal();
  await clock.advance(5000);

  let arrived = 0;
  const serve = (at) =>
    listen((request, response) => {
      arrived++;
      members[at].handler(request, response);
    });
  const servers = await Promise.all([0, 1, 2].map(serve));
  /** Each command is a member's place and arguments. Time stands until all have arrived. */
  async function resolve(...commands) {
    const due = arrived + commands.length;
    const ends = commands.map(
      ([at, ...more]) => start(['resolve', name, '--url', servers[at].url, ...more]).ended,
    );
    let results: Awaited<(typeof ends)[0]>[] | undefined;
    void Promise.all(ends).then((all) => (results = all));
    for (; results === undefined; await turn()) if (arrived >= due) await clock.advance(1);
    return results;
  }
  const owners = () => run(Promise.all(members.map((_, at) => box(at).owner('1A'))));
  return { ...cluster, box, owners, resolve };
}

test('resolve shows what differs, and --keep gives one state to all members', async () => {
  const name = "my box/é's";
  const { box, clock, lines, owners, resolve, run } = await disputed(name);
  const command = String.raw`coxswain resolve 'my box/é'\''s'`;
  expect(lines).toContainEqual(expect.stringContaining(`run: ${command}`));
  const [shown, unknown] = await resolve([0], [1, '--keep', 'z']);
  expect(shown.out).toMatch(/^state\.seats\.get\('1A'\) +('ANN' +'Ann'|'Ann' +'ANN')$/m);
  expect(shown.out).toContain(`${command} --keep MEMBER`);
  expect(unknown).toMatchObject({ code: 2, complaint: expect.stringContaining("--keep is 'z'") });

  const [kept] = await resolve([0, '--keep', 'c']);
  expect(kept).toMatchObject({ code: 0, out: 'all members take the state of c\n' });
  await clock.advance(1000);
  expect(await owners()).toEqual(['Ann', 'Ann', 'Ann']);
  expect(await run(box(1).book(['3A', 'EVE']))).toBe(3);
  const [again] = await resolve([0, '--keep', 'a']);
  expect(again).toMatchObject({ code: 1, complaint: expect.stringContaining('does not wait') });
});

test('several operators can look at a dispute at once', async () => {
  const { resolve } = await disputed();
  const all = await resolve([0, '--json'], [1, '--json'], [2, '--json'], [2, '--json']);
  expect(all.map(({ complaint }) => complaint)).toEqual(['', '', '', '']);
  const counts = all.map(({ out }) => JSON.parse(out).sides.map(({ count }) => count));
  expect(counts).toEqual(Array(4).fill([0, 2]));
});

test('of two choices at once, only the one whose state is kept succeeds', async () => {
  const { clock, owners, resolve } = await disputed();
  const [forC, forA] = await resolve([0, '--keep', 'c'], [1, '--keep', 'a']);
  expect([forC.code, forA.code].sort()).toEqual([0, 1]);
  await clock.advance(1000);
  expect(await owners()).toEqual(Array(3).fill(forC.code === 0 ? 'Ann' : 'ANN'));
});

test('/v1/machine-states needs an admin, and refuses a machine that is not disputed', async () => {
  const tokens = ['admin', 'write'].map((may) => ({ name: may, may, token: may.repeat(4) }));
  const member = await open({ data: ':memory:', machines: { box: First }, tokens });
  await member.ready();
  const { url } = await listen(member.handler);
  const headers = { 'content-type': 'application/json' };
  const statusOf = async (line, may, body?) =>
    (await ask(url, line, { body: JSON.stringify(body), headers, token: may?.repeat(4) })).status;
  const keep = { keep: 'a' };
  expect([
    await statusOf('GET /v1/machine-states/box', undefined),
    await statusOf('GET /v1/machine-states/box', 'write'),
    await statusOf('POST /v1/machine-states/box', 'write', keep),
    await statusOf('GET /v1/machine-states/box', 'admin'),
    await statusOf('POST /v1/machine-states/box', 'admin', keep),
    await statusOf('POST /v1/machine-states/box', 'admin', {}),
    await statusOf('GET /v1/machine-states/other', 'admin'),
  ]).toEqual([401, 403, 403, 409, 409, 400, 404]);
});

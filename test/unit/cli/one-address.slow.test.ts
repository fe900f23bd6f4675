// Commands that reach all members through one address.
import { expect, test } from 'vitest';
import { start } from '../../support/cli.ts';
import { listen, served, until } from '../../support/http/served.ts';

async function balanced(handlers) {
  let turn = 0;
  const { url } = await listen((...both) => handlers[turn++ % handlers.length](...both));
  return (line, first = 0) => {
    turn = first;
    return start([...line.split(' '), '--url', url]).ended;
  };
}

test('members are changed and listed, whichever member is asked first', async () => {
  const { cluster, members } = await served({ size: 3, handler: { urls: undefined } });
  const run = await balanced(cluster.ids.map((id) => members[id].handler));
  for (const first of [0, 0, 1]) {
    expect(await run('members transfer', first)).toMatchObject({ code: 0 });
  }
  const leader = await cluster.leader();
  const lost = cluster.ids.find((id) => id !== leader.id);
  const at = cluster.ids.indexOf(lost);
  cluster.network.isolate(lost);
  await until(() => expect(cluster.node(lost).status().leader).toBeUndefined());
  for (const first of [0, 1, 2]) {
    const { complaint, out } = await run('members', first);
    expect(out).toContain('leader');
    expect(complaint).toContain(`has not heard from ${lost}`);
  }
  for (const line of ['locks', 'backup -', `members remove ${lost}`]) {
    expect(await run(line, at)).toMatchObject({ code: 0 });
  }
  expect(JSON.parse((await run('members --json', at)).out).effective.voters).toHaveLength(2);
});

test('a member with an old token does not fail a command, and a wrong token does', async () => {
  const handlers = [];
  for (const token of ['the-earlier-token-of-all', 'the-current-token-of-all']) {
    const { leader, members } = await served({ handler: { token } });
    handlers.push(members[leader.id].handler);
  }
  const run = await balanced(handlers);
  expect(await run('locks --token the-current-token-of-all')).toMatchObject({ code: 0 });
  const complaint = expect.stringContaining('the token is unknown');
  expect(await run('locks --token a-token-that-nobody-has')).toMatchObject({ code: 2, complaint });
});

test("a machine's silent query is repeated, and its silent command is not", async () => {
  const answer = (_request, response) => response.end('{"queries":["total"],"result":5}');
  const run = await balanced([answer, () => {}]);
  expect(await run('machine call bank total')).toMatchObject({ code: 0, out: '5\n' });
  expect(await run('machine call bank deposit --timeout 1')).toMatchObject({ code: 3 });
});

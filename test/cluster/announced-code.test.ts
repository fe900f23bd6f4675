// What members with different releases of this library are told about the code of a machine.
import { expect, test } from 'vitest';
import { AnnouncingTransport } from '../../src/cluster/membership/announcing-transport.ts';

const first = { version: 1, state: 's', commands: [['book', 1, 'x']] };
const code = [
  ['plain', first],
  ['renamed', { version: 2, state: 's', commands: [['reserve', 2, 'x']], previous: first }],
];
const member = { phase: 'member', address: 'here', founders: [], isJoiner: false };

test.each([
  ['0.2.0 is not told of a definition whose previous it would ignore', {}, ['plain']],
  ['a later release is told of every definition', { serves: [] }, ['plain', 'renamed']],
])('%s', async (_, theirs, names) => {
  const sent = [];
  let receive = () => undefined;
  const transport = new AnnouncingTransport({
    transport: {
      open: async (_self, take) => {
        receive = take;
      },
      send: (_to, [, json]) => sent.push(JSON.parse(json).code.map(([name]) => name)),
    },
    clock: { now: () => 0 },
    listed: [{ id: 'b', address: 'here' }],
    pollMs: 100,
    announce: () => ({ ...member, code, serves: [] }),
    changed: () => undefined,
  });
  await transport.open({ id: 'a' }, () => undefined);
  transport.ask('b');
  receive('b', Buffer.from(`CA\x01\x00${JSON.stringify({ ...member, ...theirs })}`));
  expect([sent[0], sent.at(-1)]).toEqual([['plain'], names]);
});

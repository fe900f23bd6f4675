// Which of two connections with a member stays open, without sockets.
import { expect, test } from 'vitest';
import { TcpLink } from '../../../src/tcp/link.ts';
import { Talk } from '../../support/tcp/talk.ts';

test.each([
  ['the member with the smaller id ends the older of two connections', 'z', [false, true]],
  ['the member with the greater id ends neither of two connections', 'a', [true, true]],
])('%s', (_, peer, stay) => {
  const talks = [new Talk(peer, true), new Talk(peer, false)].map((talk) => talk.become('open'));
  const [{ clock }] = talks as [Talk];
  const call = () => undefined;
  const parts = { call, clock, logger: undefined, random: () => 0, reconnectMs: [1, 2] as const };
  const link = new TcpLink(peer, 'm', parts);
  for (const { connection } of talks) link.opened(connection, false);
  expect(talks.map(({ connection }) => connection.isOpen)).toEqual(stay);
  expect(link.status().connected).toBe(true);
});

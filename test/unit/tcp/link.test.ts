// Which of two connections with a member stays open, without sockets.
import { ManualClock } from 'coxswain/testkit';
import { expect, test } from 'vitest';
import { silentLogger } from '../../../src/host/index.ts';
import { TcpLink } from '../../../src/tcp/link.ts';
import { Talk } from '../../support/tcp/talk.ts';

test.each([
  ['the member with the smaller id ends the older of two connections', 'z', [false, true]],
  ['the member with the greater id ends neither of two connections', 'a', [true, true]],
])('%s', (_, peer, stay) => {
  const talks = [new Talk(peer, true), new Talk(peer, false)].map((talk) => talk.become('open'));
  const [{ clock }] = talks as [Talk];
  const call = () => undefined;
  const parts = {
    call,
    clock,
    logger: silentLogger,
    random: () => 0,
    reconnectMs: [1, 2] as const,
  };
  const link = new TcpLink(peer, 'm', parts);
  for (const { connection } of talks) link.opened(connection, false);
  expect(talks.map(({ connection }) => connection.isOpen)).toEqual(stay);
  expect(link.status().connected).toBe(true);
});

test('a lost peer is probed at once, and only that probe can report it as gone', async () => {
  const clock = new ManualClock();
  let calls = 0;
  const reconnectMs = [50, 2000] as const;
  const parts = { call: () => calls++, clock, logger: silentLogger, random: () => 0, reconnectMs };
  const link = new TcpLink('a', 'm', parts);
  const { connection } = new Talk('a', true).become('open');
  const callsAfterLoss = async () => {
    const before = calls;
    link.opened(connection, true);
    link.closed(connection);
    await clock.advance(1);
    return calls - before;
  };
  link.name({ id: 'a', address: 'a:1' });
  expect(link.failed('it was never reached')).toBe(false);
  expect(await callsAfterLoss()).toBe(1);
  expect([link.failed('refused'), link.failed('refused')]).toEqual([true, false]);
  // Connections that do not last are not made in a tight loop.
  expect(await callsAfterLoss()).toBe(0);
  link.opened(connection, true);
  expect(link.failed('a call that crossed one from the other side')).toBe(false);
});

test('a peer is logged as reachable only after a warning, once its connection lasts', async () => {
  const clock = new ManualClock();
  const levels = [];
  const logger = { info: () => levels.push('info'), warn: () => levels.push('warn') };
  const parts = { call() {}, clock, logger, random: () => 0, reconnectMs: [50, 2000] };
  const link = new TcpLink('a', 'm', parts);
  const { connection } = new Talk('a', true).become('open');
  const linesOfConnection = async (lastsMs) => {
    link.opened(connection, true);
    await clock.advance(lastsMs);
    link.closed(connection);
    await clock.advance(5000);
    return levels.splice(0);
  };
  link.name({ id: 'a', address: 'a:1' });
  expect(await linesOfConnection(5000)).toEqual(['warn']);
  expect(await linesOfConnection(100)).toEqual([]);
  expect(await linesOfConnection(5000)).toEqual(['info', 'warn']);
});

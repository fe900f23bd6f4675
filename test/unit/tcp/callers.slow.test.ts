// Callers that have not proved to be members get little memory and little time.
import { ManualClock } from 'coxswain/testkit';
import { describe, expect, test } from 'vitest';
import { messageOf } from '../../../src/tcp/messages.ts';
import { openParty, type Party, Stranger, until } from '../../support/tcp/party.ts';
import { helloOf } from '../../support/tcp/talk.ts';

/** `a` has a clock of its own, which stands still; `b` calls it. */
async function connected(options: object): Promise<{ a: Party; b: Party; clock: ManualClock }> {
  const clock = new ManualClock();
  const a = await openParty('a', { clock, ...options });
  const b = (await openParty('b')).knows(a);
  await b.reaches(a, 'first');
  return { a, b, clock };
}

describe('callers that send no hello', () => {
  test('are limited in number and time, and do not disturb members', async () => {
    const { a, b, clock } = await connected({ maxPending: 8, maxFailures: 10_000 });
    const strangers: Stranger[] = [];
    const open = () => strangers.filter(({ isClosed }) => !isClosed);
    for (let round = 0; round < 20; round++) {
      for (let count = 0; count < 100; count++) strangers.push(new Stranger(a.address));
      await until(() => open().length <= 8);
      await b.reaches(a, `round ${round}`);
    }
    expect(open()).toHaveLength(8);
    await clock.advance(5000);
    await until(() => open().length === 0);
    expect(
      a.logged.filter((line) => line.includes('the handshake took more than 5000 ms')),
    ).toHaveLength(8);
    await b.reaches(a, 'last');
  });

  test('cannot stay by sending one byte at a time', async () => {
    const { a, clock } = await connected({ silenceMs: 100_000 });
    const stranger = new Stranger(a.address);
    for (const byte of helloOf('c', 'a').subarray(0, 20)) {
      stranger.say(Uint8Array.of(byte));
      await clock.advance(249);
      expect(stranger.isClosed).toBe(false);
    }
    await clock.advance(20);
    await until(() => stranger.isClosed);
    expect(a.logged.at(-1)).toContain('the handshake took more than 5000 ms');
  });
});

test('an address whose calls keep failing gets no answer for a minute', async () => {
  const { a, b, clock } = await connected({ maxFailures: 3 });
  const refused = async () => {
    const stranger = new Stranger(a.address).say(messageOf('ping'));
    await until(() => stranger.isClosed);
    return stranger.refusal;
  };
  for (let count = 0; count < 3; count++) expect(await refused()).toContain("in state 'handshake'");
  expect(await refused()).toBeUndefined();
  await b.reaches(a, 'members go on');
  await clock.advance(2000);
  for (let seconds = 0; seconds < 60; seconds++) {
    b.send('a', 'still here');
    await clock.advance(1000);
  }
  expect(await refused()).toContain("in state 'handshake'");
});

test('no more than maxConnections members can call at a time', async () => {
  const { a } = await connected({ maxConnections: 2 });
  const second = new Stranger(a.address).say(helloOf('c', 'a'));
  await until(() => a.isConnectedTo('c'));
  const third = new Stranger(a.address).say(helloOf('d', 'a'));
  await until(() => third.isClosed);
  expect(a.isConnectedTo('d')).toBe(false);
  second.socket.destroy();
  await until(() => !a.isConnectedTo('c'));
  new Stranger(a.address).say(helloOf('d', 'a'));
  await until(() => a.isConnectedTo('d'));
});

test('garbage from a caller that is no member does no harm', async () => {
  const { a, b } = await connected({ maxFailures: 10_000 });
  const garbage = [
    Buffer.from('GET / HTTP/1.1\r\nHost: a\r\n\r\n'),
    Uint8Array.of(0, 0, 0, 0, 0),
    Uint8Array.of(0xff, 0xff, 0xff, 0xff, 1),
    Uint8Array.of(0x80, 0, 0, 0, 6),
    messageOf('frame', Buffer.from('trust me')),
    messageOf('keep'),
  ];
  for (const bytes of garbage) {
    const stranger = new Stranger(a.address).say(bytes);
    await until(() => stranger.isClosed);
  }
  await b.reaches(a, 'unharmed');
  expect(a.heard.every((each) => each.startsWith('b: '))).toBe(true);
  expect(a.logged).toHaveLength(garbage.length);
});

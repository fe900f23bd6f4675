// Which messages one side of a connection accepts in which state.
import { describe, expect, test } from 'vitest';
import { KINDS, messageOf, type TcpMessageKind } from '../../../src/tcp/messages.ts';
import { helloOf, MAX_FRAME_BYTES, SILENCE_MS, type State, Talk } from '../../support/tcp/talk.ts';

const sides = [
  { side: 'has called a member with a greater id', peer: 'z', isDialler: true },
  { side: 'has called a member with a smaller id', peer: 'a', isDialler: true },
  { side: 'was called by a member with a greater id', peer: 'z', isDialler: false },
  { side: 'was called by a member with a smaller id', peer: 'a', isDialler: false },
];

/** Any other message ends the connection. */
const TAKEN: Readonly<Record<State, readonly TcpMessageKind[]>> = {
  handshake: ['hello', 'refusal'],
  choosing: ['keep', 'refusal'],
  open: ['refusal', 'ping', 'pong', 'frame'],
  ending: ['hello', 'keep', 'refusal', 'ping', 'pong', 'frame'],
  over: ['hello', 'keep', 'refusal', 'ping', 'pong', 'frame'],
};

const before = Object.getOwnPropertyNames(Object.prototype).sort();

describe.each(sides)('a member that $side', ({ isDialler, peer }) => {
  const states = (Object.keys(TAKEN) as State[]).filter(
    (each) => each !== 'choosing' || peer < 'm',
  );

  test.each(states)('accepts only the messages that are valid in state %s', (state) => {
    for (const kind of [0, 1, 2, 3, 4, 5, 6, 7, 8, 127, 128, 255]) {
      const talk = new Talk(peer, isDialler).become(state);
      const isHello = kind === KINDS.hello;
      const message = isHello ? helloOf(peer, 'm') : messageOf('frame', Uint8Array.of(7));
      message[4] = kind;
      talk.hear(message);
      const isTaken = TAKEN[state].some((name) => KINDS[name] === kind);
      const refusal = `received a message of kind ${kind} in state '${state}'`;
      const isKnown = isTaken || state === 'ending' || state === 'over';
      expect(talk.closed.includes(refusal), refusal).toBe(!isKnown);
      expect(talk.said().includes('refusal'), refusal).toBe(!isKnown);
      const mayReceive = kind === KINDS.frame && (state === 'open' || state === 'ending');
      expect(talk.received, `frames of kind ${kind}`).toHaveLength(mayReceive ? 1 : 0);
      expect(talk.closed.length).toBeLessThanOrEqual(1);
    }
    expect(Object.getOwnPropertyNames(Object.prototype).sort()).toEqual(before);
  });

  test('has an open connection after hello, and after keep if the other side decides', () => {
    const talk = new Talk(peer, isDialler);
    expect(talk.said()).toEqual(isDialler ? ['hello'] : []);
    expect(talk.connection.send([Uint8Array.of(1)], 'control')).toBe(false);
    talk.hear(helloOf(peer, 'm'));
    const answer: TcpMessageKind[] = isDialler ? [] : ['hello'];
    expect(talk.said()).toEqual(peer < 'm' ? answer : [...answer, 'keep']);
    expect(talk.opened).toBe(peer < 'm' ? 0 : 1);
    if (peer < 'm') talk.hear(messageOf('keep'));
    expect(talk.opened).toBe(1);
    expect(talk.connection.isOpen).toBe(true);
  });
});

test('a hello that is incomplete, too long or from another version ends the connection', () => {
  const hello = helloOf('a', 'm');
  const bad: readonly (readonly [string, Uint8Array])[] = [
    ['speaks version 2', Uint8Array.from(hello, (byte, at) => (at === 9 ? 2 : byte))],
    ['is not a member of any', Uint8Array.from(hello, (byte, at) => (at === 5 ? 0 : byte))],
    ['not UTF-8', Uint8Array.from(hello, (byte, at) => (at === 15 ? 0xff : byte))],
    ['bytes missing', messageOf('hello', hello.subarray(5, -1))],
    ['bytes too many', messageOf('hello', Uint8Array.of(...hello.subarray(5), 0))],
    ['1025 bytes; at most 1024 fit', messageOf('hello', new Uint8Array(1025))],
  ];
  for (const [reason, message] of bad) {
    const talk = new Talk('a', false);
    talk.hear(message, helloOf('a', 'm'));
    expect(talk.closed).toEqual([expect.stringContaining(reason)]);
    expect([talk.opened, talk.said()]).toEqual([0, ['refusal']]);
  }
});

test('a reason from the other side is made safe for one line of a log', () => {
  const talk = new Talk('a', false);
  talk.hear(messageOf('refusal', Buffer.from(`no\n\u001b[31m\u202e\u2028${'x'.repeat(900)}`)));
  const [reason = ''] = talk.closed;
  expect(reason).toMatch(/^the other side refused: no\?\?\[31m\?\?x+$/);
  expect(reason.length).toBeLessThan(600);
});

describe('signs of life', () => {
  test('are requested from needed peers, and a peer without any is disconnected', async () => {
    const talk = new Talk('a', true).become('open');
    await talk.clock.advance(SILENCE_MS - 1);
    expect(talk.said()).toEqual(['ping', 'ping']);
    expect(talk.closed).toEqual([]);
    talk.hear(messageOf('pong'));
    await talk.clock.advance(SILENCE_MS - 1);
    expect(talk.closed).toEqual([]);
    await talk.clock.advance(SILENCE_MS);
    expect(talk.closed).toEqual([`nothing was heard for ${SILENCE_MS} ms`]);
    expect(talk.clock.pendingTimers).toBe(0);
  });

  test('are requested only while one direction carries no frames', async () => {
    const talk = new Talk('a', true).become('open');
    const pingsAfter = async (hears: boolean, sends: boolean) => {
      await talk.clock.advance(1);
      if (hears) talk.hear(messageOf('frame', Uint8Array.of(1)));
      if (sends) talk.connection.send([Uint8Array.of(1)], 'control');
      await talk.clock.advance(SILENCE_MS / 3 - 1);
      return talk.said().filter((kind) => kind === 'ping').length;
    };
    expect(await pingsAfter(true, true)).toBe(0);
    expect(await pingsAfter(true, false)).toBe(1);
    expect(await pingsAfter(false, true)).toBe(1);
  });

  test('are sent while a long message arrives, even from a peer that is not needed', async () => {
    const talk = new Talk('a', false).become('open');
    talk.connection.isWanted = false;
    await talk.clock.advance(SILENCE_MS / 3 + 1);
    expect(talk.said()).toEqual([]);
    const message = messageOf('frame', new Uint8Array(MAX_FRAME_BYTES));
    talk.hear(message.subarray(0, 100));
    await talk.clock.advance(SILENCE_MS / 3);
    expect(talk.said()).toEqual(['ping']);
    talk.hear(message.subarray(100));
    await talk.clock.advance(SILENCE_MS / 3);
    expect(talk.said()).toEqual([]);
    expect(talk.received).toHaveLength(1);
  });

  test('do not pile up for a peer that requests them and never reads', async () => {
    const talk = new Talk('a', false).become('open');
    talk.socket.writableNeedDrain = true;
    for (let count = 0; count < 100; count++) talk.hear(messageOf('ping'));
    await talk.clock.advance(SILENCE_MS / 2);
    expect(talk.said()).toEqual([]);
  });
});

test('a frame is reported every 50 ms while it stays incomplete and grows', async () => {
  const talk = new Talk('a', false).become('open');
  const frame = messageOf('frame', new Uint8Array(1000));
  for (let at = 0; at < 900; at += 100) {
    talk.hear(frame.subarray(at, at + 100));
    await talk.clock.advance(25);
  }
  await talk.clock.advance(500);
  expect(talk.arrivals).toBe(4);
});

test('short frames are not reported, even if each read ends within one', async () => {
  const talk = new Talk('a', false).become('open');
  const frame = messageOf('frame', new Uint8Array(20));
  talk.hear(frame.subarray(0, 10));
  for (let count = 0; count < 5; count++) {
    await talk.clock.advance(100);
    talk.hear(frame.subarray(10), frame.subarray(0, 10));
  }
  expect([talk.received.length, talk.arrivals]).toEqual([5, 0]);
});

// What every Transport must do between two members that can reach each other.
import type { Identity, Transport } from '../../contracts/index.ts';
import { checkBoolean, checkInteger, checkObject, systemClock } from '../../host/index.ts';
import { checkKnown, MAX_TIMER_MS } from '../../lib/check-arguments.ts';
import { partCase, type WatchPart } from './part-case.ts';
import { type Case, expectEqual, expectTrue } from './suite.ts';

/** The fixture for `transportSuite`: two transports that can reach each other. */
export interface TransportsUnderTest {
  /** The transports of the members `a` and `b`, which are not open yet. */
  readonly a: Transport;
  readonly b: Transport;
  readonly addresses: { readonly a: string; readonly b: string };
  /** Waits until everything that was sent has arrived, or surely never will. */
  settle(): Promise<void>;
  /**
   * Returns a new transport for a member whose transport the suite has closed, as after a restart.
   * It has the same address, and is not open yet. Without this method, reconnecting is not tested.
   */
  reopen?(id: 'a' | 'b'): Transport | Promise<Transport>;
  dispose(): Promise<void>;
}

interface TransportPair extends TransportsUnderTest {
  /** What each member has received, with the id of the sender. */
  readonly atA: DeliveredFrame[];
  readonly atB: DeliveredFrame[];
  /** The calls of `gone` on each side, with the number of frames that had arrived by then. */
  readonly goneAtA: string[];
  readonly goneAtB: string[];
  /** The calls of `arriving` on both sides. */
  readonly arrivals: string[];
  readonly reconnectMs: number;
}

interface DeliveredFrame {
  readonly from: string;
  readonly frame: Uint8Array;
}

/**
 * Returns the test cases that every `Transport` must pass. Each case calls `make` for a new pair.
 * With `reportsGone`, it adds the cases for a transport that calls the argument `gone` of `open`.
 * `reconnectMs` is how long a transport may take to reach a restarted peer, by default 4000.
 */
export function transportSuite(
  make: () => Promise<TransportsUnderTest>,
  options: { readonly reportsGone?: boolean; readonly reconnectMs?: number } = {},
): readonly Case[] {
  checkObject('options', options);
  checkKnown('', options, ['reportsGone', 'reconnectMs']);
  const { reconnectMs = 4000, reportsGone = false } = options;
  checkInteger('reconnectMs', reconnectMs, 1, MAX_TIMER_MS);
  checkBoolean('reportsGone', reportsGone);
  return [...cases, ...(reportsGone ? goneCases : [])].map(([name, body]) =>
    partCase(name, async (watch) => {
      const under = await make();
      try {
        await body(await openBoth(under, watch, reconnectMs));
      } finally {
        await Promise.all([under.a.close(), under.b.close()]);
        await under.dispose();
      }
    }),
  );
}

const cases: readonly (readonly [string, (pair: TransportPair) => Promise<void>])[] = [
  ['a frame arrives whole, with the id of its sender', delivers],
  ['the parts of a frame are joined in order', joinsParts],
  ['frames of every size up to the limit arrive', deliversSizes],
  ['a received frame keeps its bytes', keepsFrames],
  ['receive is never called inside send', neverReenters],
  ['a frame to an unknown member is dropped at once', dropsUnknownMembers],
  ['a frame over the limit is dropped at once, and does not harm others', dropsOversized],
  ['no frame is sent to a peer that setPeers no longer names', followsPeers],
  ['a member that has sent a frame can be answered, even if it is no peer', answersUnknownMembers],
  ['a closed transport neither sends nor receives', staysClosed],
  ['arriving, if it is called at all, names only the sender of a long frame', reportsLongFrames],
  [
    'a reconnects after b has restarted, if the fixture has reopen',
    (pair) => reconnects(pair, 'a'),
  ],
  [
    'b reconnects after a has restarted, if the fixture has reopen',
    (pair) => reconnects(pair, 'b'),
  ],
];

const goneCases: typeof cases = [
  [
    'a peer that closes is reported as gone, after its last frame',
    (pair) => reportsGone(pair, 'a'),
  ],
  ['the member with the larger id reports a peer as gone too', (pair) => reportsGone(pair, 'b')],
  ['no peer is reported as gone while it is connected', reportsNobody],
];

/** How long a transport may take to report a peer that has closed. */
const GONE_MS = 5000;

async function reportsGone(pair: TransportPair, stays: 'a' | 'b'): Promise<void> {
  const leaves = stays === 'a' ? 'b' : 'a';
  const [reports, ownReports] =
    stays === 'a' ? [pair.goneAtA, pair.goneAtB] : [pair.goneAtB, pair.goneAtA];
  expectEqual(pair[stays].supports.reportsGone, true, 'supports.reportsGone');
  pair[leaves].send(stays, [bytes(1)], 'control');
  await pair.settle();
  await pair[leaves].close();
  const dueMs = systemClock.now() + GONE_MS;
  while (reports.length === 0 && systemClock.now() < dueMs) {
    await new Promise<void>((resolve) => systemClock.after(5, resolve));
  }
  expectEqual([...new Set(reports)], [`${leaves} after 1 frames`], `gone() at ${stays}`);
  expectEqual(ownReports, [], 'gone() after close()');
}

/** The restarted member names no peer, like one that has lost its disk. So the other must call. */
async function reconnects(pair: TransportPair, stays: 'a' | 'b'): Promise<void> {
  if (pair.reopen === undefined) return;
  const { addresses, reconnectMs, settle } = pair;
  const leaves = stays === 'a' ? 'b' : 'a';
  const send = async (from: Transport, to: string) => {
    from.send(to, [bytes(1)], 'control');
    await settle();
    await new Promise<void>((resolve) => systemClock.after(5, resolve));
  };
  const reach = async (from: Transport, to: string, received: readonly unknown[]) => {
    const dueMs = systemClock.now() + reconnectMs;
    do await send(from, to);
    while (received.length === 0 && systemClock.now() < dueMs);
    const late = `no send() to ${to} has arrived within ${reconnectMs} ms of the restart`;
    expectTrue(received.length > 0, `${late}: a transport must reconnect by itself`);
  };
  await send(pair[stays], leaves);
  await pair[leaves].close();
  await send(pair[stays], leaves);
  const restarted = await pair.reopen(leaves);
  try {
    const senders: string[] = [];
    await restarted.open(identity(leaves, addresses[leaves]), (from) => void senders.push(from));
    restarted.setPeers([]);
    await reach(pair[stays], leaves, senders);
    await reach(restarted, stays, stays === 'a' ? pair.atA : pair.atB);
  } finally {
    await restarted.close();
  }
}

async function reportsNobody({ a, b, goneAtA, goneAtB, settle }: TransportPair): Promise<void> {
  a.send('b', [new Uint8Array(a.supports.maxFrameBytes + 1)], 'bulk');
  a.send('nobody', [bytes(1)], 'control');
  b.send('a', [bytes(2)], 'control');
  await settle();
  expectEqual([...goneAtA, ...goneAtB], [], 'calls of gone()');
}

async function reportsLongFrames({ a, arrivals, b, settle }: TransportPair): Promise<void> {
  a.send('b', [bytes(1)], 'control');
  await settle();
  expectEqual(arrivals, [], 'calls of arriving() for a frame of one byte');
  const long = patterned(Math.min(a.supports.maxFrameBytes, 256 * 1024));
  a.send('b', [long], 'entries');
  expectEqual(arrivals, [], 'calls of arriving() when send() returns');
  await settle();
  const wrong = arrivals.filter((each) => each !== 'a at b');
  expectEqual(wrong, [], 'calls of arriving() that do not name the sender');
  a.send('b', [long], 'entries');
  await b.close();
  arrivals.length = 0;
  await settle();
  expectEqual(arrivals, [], 'calls of arriving() after close()');
}

async function delivers({ a, atA, atB, b, settle }: TransportPair): Promise<void> {
  expectTrue(a.send('b', [bytes(1, 2, 3)], 'control'), 'send() to a peer must return true');
  expectTrue(b.send('a', [bytes(4)], 'entries'), 'send() to a peer must return true');
  await settle();
  expectEqual(shown(atB), ['a: 1,2,3'], 'receive() at b');
  expectEqual(shown(atA), ['b: 4'], 'receive() at a');
}

async function joinsParts({ a, atB, settle }: TransportPair): Promise<void> {
  a.send('b', [bytes(1), bytes(), bytes(2, 3), bytes(4)], 'entries');
  await settle();
  expectEqual(shown(atB), ['a: 1,2,3,4'], 'receive() after send() of four parts');
}

async function deliversSizes({ a, atB, settle }: TransportPair): Promise<void> {
  const { maxFrameBytes } = a.supports;
  const sizes = [1, 2, 255, 256, 65_535, 65_536, maxFrameBytes].filter((n) => n <= maxFrameBytes);
  for (const size of sizes) {
    expectTrue(a.send('b', [patterned(size)], 'bulk'), `send() of ${size} bytes must return true`);
    await settle();
  }
  const lengths = atB.map(({ frame }) => frame.length);
  expectEqual(
    lengths.sort((x, y) => x - y),
    sizes,
    'receive(), the lengths of the frames',
  );
  for (const { frame } of atB) {
    const isSame = Buffer.compare(frame, patterned(frame.length)) === 0;
    expectTrue(
      isSame,
      `receive() got other bytes than send(), in a binary frame of ${frame.length}`,
    );
  }
}

async function keepsFrames({ a, atB, settle }: TransportPair): Promise<void> {
  for (let round = 0; round < 20; round++) {
    a.send('b', [bytes(round, round, round)], 'entries');
    await settle();
  }
  const seen = atB.map(({ frame }) => [...frame]);
  expectEqual(
    seen,
    seen.map(([first = -1]) => [first, first, first]),
    'receive(), the earlier frames',
  );
  expectEqual(
    new Set(seen.map(([first]) => first)).size,
    20,
    'receive(), the number of different frames',
  );
}

async function neverReenters({ a, atB, settle }: TransportPair): Promise<void> {
  for (let round = 0; round < 10; round++) {
    const before = atB.length;
    a.send('b', [bytes(round)], 'control');
    expectEqual(atB.length, before, 'calls of receive() when send() returns');
  }
  await settle();
  expectEqual(atB.length, 10, 'calls of receive() after ten of send()');
}

async function dropsUnknownMembers({ a, settle }: TransportPair): Promise<void> {
  expectEqual(a.send('nobody', [bytes(1)], 'control'), false, 'the result of send()');
  await settle();
}

async function dropsOversized({ a, atB, settle }: TransportPair): Promise<void> {
  const over = new Uint8Array(a.supports.maxFrameBytes + 1);
  expectEqual(a.send('b', [over], 'entries'), false, 'the result of send()');
  a.send('b', [bytes(7)], 'entries');
  await settle();
  expectEqual(shown(atB), ['a: 7'], 'receive() of the next frame');
}

async function followsPeers({ a, addresses, atB, settle }: TransportPair): Promise<void> {
  a.setPeers([]);
  expectEqual(a.send('b', [bytes(1)], 'control'), false, 'send() after setPeers([])');
  a.setPeers([{ id: 'b', address: addresses.b }]);
  await settle();
  expectTrue(
    a.send('b', [bytes(2)], 'control'),
    'send() must return true for a peer that is named again',
  );
  await settle();
  expectEqual(shown(atB), ['a: 2'], 'receive() at b');
}

/** A member that has just been added hears from its peers before it is told about them. */
async function answersUnknownMembers({ a, atA, b, settle }: TransportPair): Promise<void> {
  b.setPeers([]);
  expectEqual(
    b.send('a', [bytes(1)], 'control'),
    false,
    'send() to a member that is no peer and has sent no frame',
  );
  a.send('b', [bytes(2)], 'control');
  await settle();
  expectTrue(
    b.send('a', [bytes(3)], 'control'),
    'send() must return true for a member that has sent a frame',
  );
  await settle();
  expectEqual(shown(atA), ['b: 3'], 'receive() at a');
}

async function staysClosed({ a, atA, atB, b, settle }: TransportPair): Promise<void> {
  await b.close();
  await b.close();
  expectEqual(b.send('a', [bytes(1)], 'control'), false, 'send() after close()');
  a.send('b', [bytes(2)], 'control');
  await settle();
  expectEqual([atA.length, atB.length], [0, 0], 'calls of receive() at a and b after close()');
}

async function openBoth(
  under: TransportsUnderTest,
  watch: WatchPart,
  reconnectMs: number,
): Promise<TransportPair> {
  const { addresses } = under;
  const [a, b] = [watch(under.a), watch(under.b)];
  const atA: DeliveredFrame[] = [];
  const atB: DeliveredFrame[] = [];
  const [goneAtA, goneAtB]: [string[], string[]] = [[], []];
  const arrivals: string[] = [];
  const open = (id: 'a' | 'b', received: DeliveredFrame[], gone: string[]) =>
    watch(under[id]).open(
      identity(id, addresses[id]),
      (from, frame) => void received.push({ from, frame }),
      (peer) => void gone.push(`${peer} after ${received.length} frames`),
      (from) => void arrivals.push(`${from} at ${id}`),
    );
  await open('a', atA, goneAtA);
  await open('b', atB, goneAtB);
  a.setPeers([{ id: 'b', address: addresses.b }]);
  b.setPeers([{ id: 'a', address: addresses.a }]);
  await under.settle();
  return { ...under, a, b, atA, atB, goneAtA, goneAtB, arrivals, reconnectMs };
}

function identity(id: string, address: string): Identity {
  const incarnation = Buffer.from(id.padEnd(7)).toString('hex');
  return { clusterId: '00112233445566ff', id, address, incarnation, protocolVersion: 1 };
}

/** Like the parts of a node, these bytes are a view of a longer buffer. */
function bytes(...values: number[]): Uint8Array {
  return Uint8Array.of(0, ...values, 0).subarray(1, -1);
}

/** Bytes that are not valid UTF-8, and whose period is no power of two. */
function patterned(length: number): Uint8Array {
  const period = Uint8Array.from({ length: 257 }, (_, place) => 255 - place);
  return Buffer.alloc(length, period);
}

function shown(received: readonly DeliveredFrame[]): string[] {
  return received.map(({ from, frame }) => `${from}: ${[...frame].join(',')}`).sort();
}

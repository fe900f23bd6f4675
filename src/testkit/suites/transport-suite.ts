// What every Transport must do between two members that can reach each other.
import type { Identity, Transport } from '../../contracts/index.ts';
import { checkBoolean, checkObject, systemClock } from '../../host/index.ts';
import { checkKnown } from '../../lib/check-arguments.ts';
import { type Case, expectEqual, expectTrue } from './suite.ts';

/** The fixture for `transportSuite`: two transports that can reach each other. */
export interface TransportsUnderTest {
  /** The transports of the members `a` and `b`, which are not open yet. */
  readonly a: Transport;
  readonly b: Transport;
  readonly addresses: { readonly a: string; readonly b: string };
  /** Waits until everything that was sent has arrived, or surely never will. */
  settle(): Promise<void>;
  dispose(): Promise<void>;
}

interface TransportPair extends TransportsUnderTest {
  /** What each member has received, with the id of the sender. */
  readonly atA: DeliveredFrame[];
  readonly atB: DeliveredFrame[];
  /** The calls of `gone` on each side, with the number of frames that had arrived by then. */
  readonly goneAtA: string[];
  readonly goneAtB: string[];
}

interface DeliveredFrame {
  readonly from: string;
  readonly frame: Uint8Array;
}

/**
 * Returns the test cases that every `Transport` must pass. Each case calls `make` for a new pair.
 * With `reportsGone`, it adds the cases for a transport that calls the argument `gone` of `open`.
 */
export function transportSuite(
  make: () => Promise<TransportsUnderTest>,
  options: { readonly reportsGone?: boolean } = {},
): readonly Case[] {
  checkObject('options', options);
  checkKnown('', options, ['reportsGone']);
  const { reportsGone = false } = options;
  checkBoolean('reportsGone', reportsGone);
  return [...cases, ...(reportsGone ? goneCases : [])].map(([name, body]) => ({
    name,
    run: async () => {
      const under = await make();
      try {
        await body(await openBoth(under));
      } finally {
        await Promise.all([under.a.close(), under.b.close()]);
        await under.dispose();
      }
    },
  }));
}

const cases: readonly (readonly [string, (pair: TransportPair) => Promise<void>])[] = [
  ['a frame arrives whole, with the id of its sender', delivers],
  ['the parts of a frame are joined in order', joinsParts],
  ['frames of every size up to the limit arrive', deliversSizes],
  ['a received frame keeps its bytes', keepsFrames],
  ['receive is never called inside send', neverReenters],
  ['a frame to an unknown member is dropped at once', dropsStrangers],
  ['a frame over the limit is dropped at once, and does not harm others', dropsOversized],
  ['no frame is sent to a peer that setPeers no longer names', followsPeers],
  ['a member that has sent a frame can be answered, even if it is no peer', answersStrangers],
  ['a closed transport neither sends nor receives', staysClosed],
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
  expectEqual([...new Set(reports)], [`${leaves} after 1 frames`], `reported at ${stays}`);
  expectEqual(ownReports, [], 'reported by the closed transport');
}

async function reportsNobody({ a, b, goneAtA, goneAtB, settle }: TransportPair): Promise<void> {
  a.send('b', [new Uint8Array(a.supports.maxFrameBytes + 1)], 'bulk');
  a.send('nobody', [bytes(1)], 'control');
  b.send('a', [bytes(2)], 'control');
  await settle();
  expectEqual([...goneAtA, ...goneAtB], [], 'reported as gone');
}

async function delivers({ a, atA, atB, b, settle }: TransportPair): Promise<void> {
  expectTrue(a.send('b', [bytes(1, 2, 3)], 'control'), 'accepted');
  expectTrue(b.send('a', [bytes(4)], 'entries'), 'accepted');
  await settle();
  expectEqual(shown(atB), ['a: 1,2,3'], 'at b');
  expectEqual(shown(atA), ['b: 4'], 'at a');
}

async function joinsParts({ a, atB, settle }: TransportPair): Promise<void> {
  a.send('b', [bytes(1), bytes(), bytes(2, 3), bytes(4)], 'entries');
  await settle();
  expectEqual(shown(atB), ['a: 1,2,3,4'], 'joined');
}

async function deliversSizes({ a, atB, settle }: TransportPair): Promise<void> {
  const { maxFrameBytes } = a.supports;
  const sizes = [1, 2, 255, 256, 65_535, 65_536, maxFrameBytes].filter((n) => n <= maxFrameBytes);
  for (const size of sizes) {
    expectTrue(a.send('b', [new Uint8Array(size)], 'bulk'), `${size} bytes accepted`);
    await settle();
  }
  const lengths = atB.map(({ frame }) => frame.length);
  expectEqual(
    lengths.sort((x, y) => x - y),
    sizes,
    'lengths',
  );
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
    'unchanged',
  );
  expectEqual(new Set(seen.map(([first]) => first)).size, 20, 'all different');
}

async function neverReenters({ a, atB, settle }: TransportPair): Promise<void> {
  for (let round = 0; round < 10; round++) {
    const before = atB.length;
    a.send('b', [bytes(round)], 'control');
    expectEqual(atB.length, before, 'nothing received inside send');
  }
  await settle();
  expectEqual(atB.length, 10, 'all received later');
}

async function dropsStrangers({ a, settle }: TransportPair): Promise<void> {
  expectEqual(a.send('nobody', [bytes(1)], 'control'), false, 'dropped at once');
  await settle();
}

async function dropsOversized({ a, atB, settle }: TransportPair): Promise<void> {
  const over = new Uint8Array(a.supports.maxFrameBytes + 1);
  expectEqual(a.send('b', [over], 'entries'), false, 'dropped at once');
  a.send('b', [bytes(7)], 'entries');
  await settle();
  expectEqual(shown(atB), ['a: 7'], 'the next one arrives');
}

async function followsPeers({ a, addresses, atB, settle }: TransportPair): Promise<void> {
  a.setPeers([]);
  expectEqual(a.send('b', [bytes(1)], 'control'), false, 'no peer, no frame');
  a.setPeers([{ id: 'b', address: addresses.b }]);
  await settle();
  expectTrue(a.send('b', [bytes(2)], 'control'), 'accepted again');
  await settle();
  expectEqual(shown(atB), ['a: 2'], 'at b');
}

/** A member that has just been added hears from its peers before it is told about them. */
async function answersStrangers({ a, atA, b, settle }: TransportPair): Promise<void> {
  b.setPeers([]);
  expectEqual(b.send('a', [bytes(1)], 'control'), false, 'nobody was heard of');
  a.send('b', [bytes(2)], 'control');
  await settle();
  expectTrue(b.send('a', [bytes(3)], 'control'), 'an answer');
  await settle();
  expectEqual(shown(atA), ['b: 3'], 'at a');
}

async function staysClosed({ a, atA, atB, b, settle }: TransportPair): Promise<void> {
  await b.close();
  await b.close();
  expectEqual(b.send('a', [bytes(1)], 'control'), false, 'closed');
  a.send('b', [bytes(2)], 'control');
  await settle();
  expectEqual([atA.length, atB.length], [0, 0], 'nothing arrived');
}

async function openBoth(under: TransportsUnderTest): Promise<TransportPair> {
  const { a, addresses, b } = under;
  const atA: DeliveredFrame[] = [];
  const atB: DeliveredFrame[] = [];
  const [goneAtA, goneAtB]: [string[], string[]] = [[], []];
  const open = (id: 'a' | 'b', received: DeliveredFrame[], gone: string[]) =>
    under[id].open(
      identity(id, addresses[id]),
      (from, frame) => void received.push({ from, frame }),
      (peer) => void gone.push(`${peer} after ${received.length} frames`),
    );
  await open('a', atA, goneAtA);
  await open('b', atB, goneAtB);
  a.setPeers([{ id: 'b', address: addresses.b }]);
  b.setPeers([{ id: 'a', address: addresses.a }]);
  await under.settle();
  return { ...under, atA, atB, goneAtA, goneAtB };
}

function identity(id: string, address: string): Identity {
  const incarnation = Buffer.from(id.padEnd(7)).toString('hex');
  return { clusterId: '00112233445566ff', id, address, incarnation, protocolVersion: 1 };
}

function bytes(...values: number[]): Uint8Array {
  return Uint8Array.from(values);
}

function shown(received: readonly DeliveredFrame[]): string[] {
  return received.map(({ from, frame }) => `${from}: ${[...frame].join(',')}`).sort();
}

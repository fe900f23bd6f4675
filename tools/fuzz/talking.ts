// Sends streams of bytes to one side of a connection, in every state that the connection can reach.
import type { Clock } from '../../src/contracts/index.ts';
import { nextInteger, type Prng } from '../../src/lib/prng.ts';
import { Connection } from '../../src/tcp/connection.ts';
import { encodeHello, messageOf, type TcpMessageKind } from '../../src/tcp/messages.ts';
import { FakeSocket } from '../../test/support/tcp/fake-socket.ts';
import type { Tally } from './decoding.ts';
import { mutate } from './mutate.ts';

const CLUSTER = '00112233445566ff';
const MAX_FRAME_BYTES = 8192;
const MAX_MESSAGES = 20;

/** Nothing here waits. */
const STILL: Clock = {
  now: () => 0,
  wallMs: () => 0,
  after: () => () => undefined,
  soon: () => undefined,
};

const hello = (from: string) =>
  messageOf(
    'hello',
    encodeHello({ clusterId: CLUSTER, from, to: 'm', maxFrameBytes: MAX_FRAME_BYTES }),
  );

const MESSAGES: readonly Uint8Array[] = [
  ...(['keep', 'ping', 'pong', 'frame', 'frame', 'frame'] satisfies TcpMessageKind[]).map(
    (kind, at) => messageOf(kind, new Uint8Array(at < 3 ? 0 : 10 ** (at - 2))),
  ),
  hello('a'),
  hello('z'),
  messageOf('refusal', Buffer.from('no')),
];

/** Has conversations with `count` messages or a few more. Throws what must not happen. */
export function fuzzConnections(prng: Prng, count: number, tally: Tally): void {
  for (let left = count; left > 0;) left -= converse(prng, tally);
}

/** Returns the number of messages. */
function converse(prng: Prng, tally: Tally): number {
  const socket = new FakeSocket();
  const peer = nextInteger(prng, 0, 2) === 0 ? 'a' : 'z';
  let [isOpen, closed] = [false, 0];
  const connection = new Connection(
    socket.asSocket,
    {
      clock: STILL,
      maxQueuedBytes: 1000,
      silenceMs: 1000,
      self: { clusterId: CLUSTER, from: 'm', maxFrameBytes: MAX_FRAME_BYTES },
    },
    {
      refuse: ({ from }) => (from === peer ? undefined : 'another one'),
      opened: () => {
        if (isOpen) throw new Error('opened twice');
        isOpen = true;
      },
      received: ({ length }) => {
        if (!isOpen || closed > 0) throw new Error('a frame outside of the conversation');
        if (length > MAX_FRAME_BYTES) throw new Error(`a frame of ${length} bytes`);
        tally.read++;
      },
      closed: () => void closed++,
    },
    nextInteger(prng, 0, 2) === 0 ? peer : undefined,
  );
  // Most conversations begin correctly: otherwise only the handshake would be tested.
  const start = nextInteger(prng, 0, 8) === 0 ? [] : [hello(peer)];
  if (start.length > 0 && peer < 'm') start.push(messageOf('keep'));
  for (const message of start) socket.emit('data', message);
  let said = start.length;
  for (const most = nextInteger(prng, 1, MAX_MESSAGES); said < most && closed === 0; said++) {
    if (nextInteger(prng, 0, 40) === 0) connection.end();
    hear(prng, socket);
  }
  tally.tried += said;
  socket.destroy();
  if (closed !== 1) throw new Error(`closed ${closed} times`);
  return said;
}

function hear(prng: Prng, socket: FakeSocket): void {
  const sound = MESSAGES[nextInteger(prng, 0, MESSAGES.length)] ?? new Uint8Array(1);
  const isDamaged = nextInteger(prng, 0, 3) === 0;
  const bytes = isDamaged ? mutate(prng, sound, MESSAGES) : sound;
  const cut = nextInteger(prng, 0, 2) === 0 ? bytes.length : nextInteger(prng, 0, bytes.length + 1);
  socket.emit('data', bytes.subarray(0, cut));
  if (cut < bytes.length) socket.emit('data', bytes.subarray(cut));
}

// One side of a connection over a fake socket. The test plays the other side, byte by byte.
import type { MemberId } from 'coxswain';
import { ManualClock } from 'coxswain/testkit';
import { MessageReader } from '../../../src/encoding/framing/index.ts';
import { joinBytes } from '../../../src/lib/bytes.ts';
import { Connection } from '../../../src/tcp/connection.ts';
import {
  encodeHello,
  type Hello,
  KINDS,
  messageOf,
  type TcpMessageKind,
} from '../../../src/tcp/messages.ts';
import { FakeSocket } from './fake-socket.ts';

export type State = 'handshake' | 'choosing' | 'open' | 'ending' | 'over';

export const SILENCE_MS = 3000;
export const MAX_FRAME_BYTES = 8192;

export function helloOf(from: MemberId, to: MemberId, more: Partial<Hello> = {}): Uint8Array {
  const clusterId = '00112233445566ff';
  const hello = { clusterId, from, to, maxFrameBytes: MAX_FRAME_BYTES, ...more };
  return messageOf('hello', encodeHello(hello));
}

/** The connection between member `m` and `peer`, which the test plays. */
export class Talk {
  readonly clock = new ManualClock();
  readonly socket = new FakeSocket();
  readonly received: Uint8Array[] = [];
  readonly connection: Connection;
  readonly peer: MemberId;
  opened = 0;
  arrivals = 0;
  /** The reason of every call of `closed`. */
  readonly closed: (string | undefined)[] = [];

  constructor(peer: MemberId, isDialler: boolean) {
    this.peer = peer;
    const { clusterId, from } = { clusterId: '00112233445566ff', from: 'm' };
    this.connection = new Connection(
      this.socket.asSocket,
      {
        clock: this.clock,
        maxQueuedBytes: 10_000,
        silenceMs: SILENCE_MS,
        self: { clusterId, from, maxFrameBytes: MAX_FRAME_BYTES },
      },
      {
        refuse: ({ to }) => (to === 'm' ? undefined : 'a wrong number'),
        opened: () => void this.opened++,
        received: (frame) => void this.received.push(Uint8Array.from(frame)),
        arriving: () => void this.arrivals++,
        closed: (_, reason) => void this.closed.push(reason),
      },
      isDialler ? peer : undefined,
    );
  }

  hear(...messages: readonly Uint8Array[]): void {
    this.socket.emit('data', joinBytes(messages));
  }

  /** The kinds of the messages that it has sent since the last call. */
  said(): TcpMessageKind[] {
    const kinds: TcpMessageKind[] = [];
    const names = Object.keys(KINDS) as TcpMessageKind[];
    new MessageReader(MAX_FRAME_BYTES).push(joinBytes(this.socket.written), (kind) => {
      kinds.push(names.find((name) => KINDS[name] === kind) ?? 'frame');
      return true;
    });
    this.socket.written = [];
    return kinds;
  }

  /** Brings it into a state. `choosing` needs a peer with a smaller id. */
  become(state: State): this {
    if (state === 'handshake') return this;
    this.hear(helloOf(this.peer, 'm'));
    if (state === 'choosing') return this;
    if (this.peer < 'm') this.hear(messageOf('keep'));
    if (state === 'ending') this.connection.end();
    if (state === 'over') this.hear(messageOf('refusal'));
    this.said();
    return this;
  }
}

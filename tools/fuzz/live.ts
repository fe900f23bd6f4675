// A cluster of three members that also receives damaged copies of its messages. What a member
// refuses must change nothing: every command is still committed.

import { FrameCodec } from '../../src/formats/frames/frame-codec.ts';
import { silentLogger } from '../../src/host/index.ts';
import {
  type Identity,
  MemoryNetwork,
  MemoryStorage,
  RaftNode,
  type StateMachine,
  type Transport,
} from '../../src/index.ts';
import { joinBytes } from '../../src/lib/bytes.ts';
import { createPrng, nextInteger, type Prng } from '../../src/lib/prng.ts';
import { ManualClock } from '../../src/testkit/index.ts';
import { mutate } from './mutate.ts';

const IDS = ['a', 'b', 'c'];
/** How many copies to try until one is damaged enough. */
const TRIES = 20;

class Counter implements StateMachine<number, number> {
  total = 0;

  apply(command: number): number {
    this.total += command;
    return this.total;
  }

  snapshot(): Uint8Array {
    return Uint8Array.of(this.total);
  }

  async restore(): Promise<void> {
    throw new Error('no member should need a snapshot');
  }
}

/** Also sends damaged copies of each frame, until `left` of them were sent. */
class NoisyTransport implements Transport {
  readonly #inner: Transport;
  readonly #prng: Prng;
  #codec: FrameCodec | undefined;
  damaged = 0;

  constructor(inner: Transport, prng: Prng) {
    this.#inner = inner;
    this.#prng = prng;
  }

  get supports() {
    return this.#inner.supports;
  }

  open(self: Identity, receive: (from: string, frame: Uint8Array) => void): Promise<void> {
    const { clusterId } = self;
    this.#codec = new FrameCodec({ clusterId, incarnation: 1, boot: 1 }, () => undefined);
    return this.#inner.open(self, receive);
  }

  setPeers(...peers: Parameters<Transport['setPeers']>): void {
    this.#inner.setPeers(...peers);
  }

  send(to: string, parts: readonly Uint8Array[], lane: 'control' | 'entries' | 'bulk'): boolean {
    const frame = joinBytes(parts);
    for (let tries = nextInteger(this.#prng, 0, TRIES); tries > 0; tries--) {
      const damaged = mutate(this.#prng, frame, [frame]);
      // A copy that can be decoded is not damaged but a lie, and Raft does not protect against
      // members that lie.
      if (this.#isReadable(damaged)) continue;
      this.damaged++;
      this.#inner.send(to, [damaged], lane);
    }
    return this.#inner.send(to, [frame], lane);
  }

  close(): Promise<void> {
    return this.#inner.close();
  }

  #isReadable(frame: Uint8Array): boolean {
    try {
      this.#codec?.decode(frame);
      return true;
    } catch {
      return false;
    }
  }
}

export interface Disturbance {
  readonly damaged: number;
  readonly committed: number;
}

/**
 * Commits commands until `frames` damaged frames have arrived. Rejects when the cluster stops
 * committing.
 */
export async function disturbCluster(seed: number, frames: number): Promise<Disturbance> {
  const clock = new ManualClock();
  const network = new MemoryNetwork({ clock });
  const transports = IDS.map((id) => new NoisyTransport(network.transport(id), createPrng(seed)));
  const nodes = await Promise.all(
    IDS.map((id, at) =>
      RaftNode.open<number, number>({
        logger: silentLogger,
        cluster: 'fuzz',
        id,
        address: id,
        clock,
        seed: at,
        checkInvariants: true,
        bootstrap: IDS.map((each) => ({ id: each, address: each })),
        stateMachine: new Counter(),
        storage: new MemoryStorage(),
        transport: transports[at] ?? network.transport(id),
      }),
    ),
  );
  const damaged = () => transports.reduce((sum, transport) => sum + transport.damaged, 0);
  let committed = 0;
  while (committed === 0 || damaged() < frames) {
    const before = committed;
    const proposed = nodes[committed % nodes.length]?.propose(1).then(({ result }) => {
      committed = result;
    });
    await clock.until(() => committed > before);
    await proposed;
  }
  const closing = Promise.all(nodes.map((node) => node.close()));
  await clock.settle();
  await closing;
  return { damaged: damaged(), committed };
}

// A network within the process. It can cut connections, and lose, repeat and delay messages. Frames
// are copied, and delivered from a macrotask.
import type {
  Clock,
  Identity,
  Lane,
  Member,
  MemberId,
  PeerReach,
  Transport,
  TransportSupports,
} from '../contracts/index.ts';
import { CoxswainError } from '../errors.ts';
import { isSameCluster, isSameName } from '../formats/index.ts';
import { checkObject, invalidOption, systemClock } from '../host/index.ts';
import { checkKnown } from '../lib/check-arguments.ts';
import { createPrng, nextFloat, type Prng } from '../lib/prng.ts';

/**
 * The options of a `MemoryNetwork`.
 *
 * @category In-memory cluster
 */
export interface MemoryNetworkOptions {
  /** Default: the system's clock. */
  readonly clock?: Clock;
  /** The seed for loss, repeats and delays. Default 1. */
  readonly seed?: number;
  /** The longest frame, in bytes. Default 8 MiB. */
  readonly maxFrameBytes?: number;
  /**
   * The most frames that can be on their way over one link; further ones are dropped. Default 4096.
   */
  readonly maxLinkFrames?: number;
}

type FrameReceiver = (from: MemberId, frame: Uint8Array) => void;
type ArrivalListener = (from: MemberId) => void;

const ARRIVING_MS = 50;
const NAMESAKE = 'its cluster has the same name, but began with different members in bootstrap';

interface Delivery {
  readonly from: MemberId;
  readonly to: MemberId;
  readonly frame: Uint8Array;
}

/**
 * An in-memory network that gives each member a `Transport`. It can drop, duplicate and delay
 * frames, and partition members.
 *
 * @category In-memory cluster
 */
export class MemoryNetwork {
  /** The share of frames that are lost, from 0 to 1. */
  drop = 0;
  /** The share of frames that arrive twice, from 0 to 1. */
  duplicate = 0;
  /**
   * How long a frame takes, in ms: a random time in [min, max]. If the two differ, frames can
   * overtake each other.
   */
  delayMs: readonly [min: number, max: number] = [0, 0];
  /**
   * What each link carries in each direction, in bytes per second, from 1. Frames wait for those
   * before them, and `delayMs` comes on top.
   */
  bytesPerSec: number = Number.POSITIVE_INFINITY;
  readonly maxFrameBytes: number;
  readonly #clock: Clock;
  readonly #maxLinkFrames: number;
  readonly #prng: Prng;
  readonly #open = new Map<MemberId, FrameReceiver>();
  readonly #clusterIds = new Map<MemberId, string>();
  readonly #cuts = new Set<string>();
  readonly #onTheWay = new Map<string, number>();
  readonly #arriving = new Map<MemberId, ArrivalListener | undefined>();
  /** When each link will have carried the frames that wait for it. */
  readonly #freeAtMs = new Map<string, number>();
  #due: Delivery[] = [];
  #scheduled = false;

  constructor(options: MemoryNetworkOptions = {}) {
    checkObject('options', options);
    checkKnown('', options, ['clock', 'seed', 'maxFrameBytes', 'maxLinkFrames']);
    const { clock = systemClock, seed = 1 } = options;
    const { maxFrameBytes = 8 * 1024 * 1024, maxLinkFrames = 4096 } = options;
    for (const [name, value] of Object.entries({ seed, maxFrameBytes, maxLinkFrames })) {
      if (typeof value !== 'number' || Number.isNaN(value)) {
        throw invalidOption(name, value, 'a number');
      }
    }
    this.#clock = clock;
    this.#prng = createPrng(seed);
    this.maxFrameBytes = maxFrameBytes;
    this.#maxLinkFrames = maxLinkFrames;
  }

  /** The transport of one member. Only one can be open for each id at a time. */
  transport(id: MemberId): Transport {
    return new MemoryTransport(this, id);
  }

  /** Cuts the link between `a` and `b` in both directions. */
  cut(a: MemberId, b: MemberId): void {
    this.cutOneWay(a, b);
    this.cutOneWay(b, a);
  }

  /** Cuts the link from `from` to `to`. The other direction goes on. */
  cutOneWay(from: MemberId, to: MemberId): void {
    this.#cuts.add(linkOf(from, to));
  }

  /** Cuts `id` off from every other member that has an open transport. */
  isolate(id: MemberId): void {
    for (const other of this.#open.keys()) if (other !== id) this.cut(id, other);
  }

  /** Restores all links, or only those of `id`. Frames that were lost stay lost. */
  heal(id?: MemberId): void {
    for (const link of this.#cuts) {
      if (id === undefined || link.split('\n').includes(id)) this.#cuts.delete(link);
    }
  }

  /** For the transports in this directory. */
  attach(
    id: MemberId,
    receive: (from: MemberId, frame: Uint8Array) => void,
    clusterId = '',
    arriving?: (from: MemberId) => void,
  ): void {
    if (this.#open.has(id)) {
      throw new CoxswainError('ERR_TRANSPORT', `member ${id} is on this network already`);
    }
    this.#open.set(id, receive);
    this.#arriving.set(id, arriving);
    this.#clusterIds.set(id, clusterId);
  }

  /** For the transports in this directory. */
  detach(id: MemberId): void {
    this.#open.delete(id);
    this.#arriving.delete(id);
  }

  /**
   * For the transports in this directory. Says why nothing would arrive there now; undefined if it
   * would.
   */
  faultOf(from: MemberId, to: MemberId): string | undefined {
    if (!this.#open.has(to)) return 'it is not on this network';
    return this.#cuts.has(linkOf(from, to)) ? 'the link is cut' : undefined;
  }

  /** For the transports in this directory. True if their clusters only have the name in common. */
  areNamesakes(a: MemberId, b: MemberId): boolean {
    const one = this.#clusterIds.get(a) ?? '';
    const other = this.#clusterIds.get(b) ?? '';
    return isSameName(one, other) && !isSameCluster(one, other);
  }

  /** For the transports in this directory. */
  carry(from: MemberId, to: MemberId, parts: readonly Uint8Array[]): boolean {
    const link = linkOf(from, to);
    const waiting = this.#onTheWay.get(link) ?? 0;
    if (!this.#open.has(from) || waiting >= this.#maxLinkFrames) return false;
    if (this.drop > 0 && nextFloat(this.#prng) < this.drop) return true;
    const frame = joinParts(parts);
    if (frame.length > this.maxFrameBytes) return false;
    const repeats = this.duplicate > 0 && nextFloat(this.#prng) < this.duplicate;
    const copies = repeats && waiting + 1 < this.#maxLinkFrames ? 2 : 1;
    this.#onTheWay.set(link, waiting + copies);
    for (let copy = 0; copy < copies; copy++) this.#start({ from, to, frame });
    return true;
  }

  #start(delivery: Delivery): void {
    const [min, max] = this.delayMs;
    const latency = max > min ? min + nextFloat(this.#prng) * (max - min) : min;
    const isNarrow = this.bytesPerSec < Number.POSITIVE_INFINITY;
    const delay = isNarrow ? this.#occupy(delivery, latency) : latency;
    if (delay > 0) {
      this.#clock.after(delay, () => this.#deliver(delivery));
      return;
    }
    this.#due.push(delivery);
    if (this.#scheduled) return;
    this.#scheduled = true;
    this.#clock.soon(() => this.#deliverDue());
  }

  /** Queues the frame on its link, and returns the time until its last byte has arrived. */
  #occupy({ frame, from, to }: Delivery, latencyMs: number): number {
    const [link, nowMs] = [linkOf(from, to), this.#clock.now()];
    const waitMs = Math.max(0, (this.#freeAtMs.get(link) ?? nowMs) - nowMs);
    const takesMs = (1000 * frame.length) / Math.max(1, this.bytesPerSec);
    this.#freeAtMs.set(link, nowMs + waitMs + takesMs);
    const totalMs = latencyMs + waitMs + takesMs;
    const report = () => {
      if (this.#clock.now() >= nowMs + totalMs) return;
      if (!this.#cuts.has(link)) this.#arriving.get(to)?.(from);
      this.#clock.after(ARRIVING_MS, report);
    };
    if (takesMs > ARRIVING_MS) this.#clock.after(latencyMs + waitMs + ARRIVING_MS, report);
    return totalMs;
  }

  #deliverDue(): void {
    this.#scheduled = false;
    const due = this.#due;
    this.#due = [];
    for (const delivery of due) this.#deliver(delivery);
  }

  /** A cut link also loses the frames that are on their way. */
  #deliver({ from, to, frame }: Delivery): void {
    const link = linkOf(from, to);
    this.#onTheWay.set(link, (this.#onTheWay.get(link) ?? 1) - 1);
    if (!this.#cuts.has(link)) this.#open.get(to)?.(from, frame);
  }
}

class MemoryTransport implements Transport {
  readonly supports: TransportSupports;
  readonly #network: MemoryNetwork;
  readonly #id: MemberId;
  #peers = new Map<MemberId, Member>();
  /**
   * The members that have sent a frame. They can be answered, since a new member does not know its
   * peers yet.
   */
  readonly #heard = new Set<MemberId>();
  #opened = false;

  constructor(network: MemoryNetwork, id: MemberId) {
    this.#network = network;
    this.#id = id;
    this.supports = { maxFrameBytes: network.maxFrameBytes };
  }

  async open(
    self: Identity,
    receive: FrameReceiver,
    _gone?: unknown,
    arriving?: ArrivalListener,
  ): Promise<void> {
    const hear: FrameReceiver = (from, frame) => {
      this.#heard.add(from);
      receive(from, frame);
    };
    this.#network.attach(this.#id, hear, self.clusterId, arriving);
    this.#opened = true;
  }

  setPeers(peers: readonly Member[]): void {
    this.#peers = new Map(peers.map((peer) => [peer.id, peer]));
  }

  send(to: MemberId, parts: readonly Uint8Array[], _lane: Lane): boolean {
    if (!this.#opened || !(this.#peers.has(to) || this.#heard.has(to))) return false;
    return this.#network.carry(this.#id, to, parts);
  }

  reachability(): readonly PeerReach[] {
    return [...this.#peers.values()].map(({ address, id }) => {
      const fault = this.#network.faultOf(this.#id, id);
      if (fault === undefined && this.#network.areNamesakes(this.#id, id)) {
        return { id, address, connected: false, fault: NAMESAKE, isInOtherCluster: true };
      }
      return { id, address, connected: fault === undefined, fault };
    });
  }

  async close(): Promise<void> {
    if (this.#opened) this.#network.detach(this.#id);
    this.#opened = false;
  }
}

function linkOf(from: MemberId, to: MemberId): string {
  return `${from}\n${to}`;
}

function joinParts(parts: readonly Uint8Array[]): Uint8Array {
  const [only] = parts;
  if (only !== undefined && parts.length === 1) return only;
  const frame = Buffer.allocUnsafeSlow(parts.reduce((sum, part) => sum + part.length, 0));
  let at = 0;
  for (const part of parts) {
    frame.set(part, at);
    at += part.length;
  }
  return frame;
}

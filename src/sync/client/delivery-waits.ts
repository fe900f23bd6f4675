// Waits until every peer has this site's writes, on any member.
//
// Only the leader replicates, so another member does not see the peers' progress. It asks for it
// with handshakes, which move no data, or for a receipt if the peer has no address. It must also
// have applied the write itself first: compared with a log that lacks the write, every peer looks
// up to date.
import type { Clock, WaitOptions } from '../../contracts/index.ts';
import type { CoxswainError } from '../../errors.ts';
import { pause, type Waits } from '../../host/index.ts';
import type { KvProposer } from '../../kv/index.ts';
import { invalidArgument, messageOf } from '../../lib/error-helpers.ts';
import { retryDelayMs } from '../../lib/retry-delay.ts';
import { METADATA_NAMESPACE } from '../protocol/index.ts';
import type { SyncPeerStatus } from '../status/peer-status.ts';
import type { PeerLink } from './peer-link.ts';

export interface DeliveryParts {
  readonly proposer: KvProposer;
  readonly machine: { readonly revision: number };
  readonly links: ReadonlyMap<string, PeerLink>;
  readonly clock: Clock;
  readonly waits: Waits;
  readonly closing: AbortSignal;
}

interface AwaitedWrite {
  /** Undefined until this member has applied the write. */
  revision: number | undefined;
  /** The revision of this member at the time of the call. */
  readonly since: number;
  failure?: unknown;
}

const POLL_MS = 25;
const DELAYS = { firstMs: 100, maxMs: 1000 };
const REVISION = { type: 'get', namespace: METADATA_NAMESPACE, key: 'any' } as const;

export class DeliveryWaits {
  readonly #parts: DeliveryParts;
  readonly #waiting = new Set<AwaitedWrite>();
  /** All calls share one loop of requests for each peer. The value is its last failure. */
  readonly #polled = new Map<PeerLink, string | undefined>();

  constructor(parts: DeliveryParts) {
    this.#parts = parts;
  }

  async until(sent: number | undefined, options: WaitOptions): Promise<readonly SyncPeerStatus[]> {
    const { links, machine, waits } = this.#parts;
    const since = machine.revision;
    const isApplied = sent !== undefined && sent <= since;
    const delivery: AwaitedWrite = { revision: isApplied ? sent : undefined, since };
    const find = () => {
      const { failure, revision } = delivery;
      if (failure !== undefined) throw failure;
      if (revision === undefined) return undefined;
      const lagging = this.#lagging(revision, since);
      for (const link of lagging) void this.#poll(link);
      if (lagging.length > 0) return undefined;
      const peers = [...links.values()].map((link) => link.status());
      return peers.map((peer) => ({ ...peer, sent: Math.max(peer.sent, revision) }));
    };
    this.#waiting.add(delivery);
    if (!isApplied) void this.#catchUp(delivery, sent, options);
    try {
      return await waits.until(find, () => this.#describe(delivery), options);
    } finally {
      this.#waiting.delete(delivery);
    }
  }

  async #catchUp(
    delivery: AwaitedWrite,
    sent: number | undefined,
    { signal }: WaitOptions,
  ): Promise<void> {
    const { proposer, waits } = this.#parts;
    try {
      const { revision } = await proposer.read(REVISION, { signal });
      if (sent !== undefined && sent > revision) throw unknownRevision(sent, revision);
      delivery.revision = sent ?? revision;
    } catch (error) {
      delivery.failure = error;
    }
    waits.look();
  }

  #lagging(revision: number, since: number): readonly PeerLink[] {
    return [...this.#parts.links.values()].filter((link) => !hasReached(link, revision, since));
  }

  /** The lowest revision that a call awaits from this peer. Undefined if no call waits for it. */
  #awaited(link: PeerLink): number | undefined {
    const { closing, links } = this.#parts;
    if (closing.aborted || links.get(link.peer.site) !== link) return undefined;
    let lowest: number | undefined;
    for (const { revision, since } of this.#waiting) {
      if (revision === undefined || (lowest !== undefined && revision >= lowest)) continue;
      if (!hasReached(link, revision, since)) lowest = revision;
    }
    return lowest;
  }

  async #poll(link: PeerLink): Promise<void> {
    if (this.#polled.has(link)) return;
    const { clock, closing, waits } = this.#parts;
    this.#polled.set(link, undefined);
    // A leader's own streams usually bring the news before the first pause is over.
    for (let failures = 0; ; ) {
      await pause(clock, failures === 0 ? POLL_MS : retryDelayMs(failures, DELAYS, 1), closing);
      const revision = this.#awaited(link);
      if (revision === undefined) break;
      try {
        await (link.hasAddress ? link.handshake(closing) : link.receipts.request(revision));
        failures = 0;
        this.#polled.set(link, undefined);
      } catch (error) {
        failures++;
        this.#polled.set(link, messageOf(error));
      }
      waits.look();
    }
    this.#polled.delete(link);
    waits.look();
  }

  #describe({ revision, since }: AwaitedWrite): string {
    if (revision === undefined) return 'this member did not catch up with its cluster';
    const reasons = this.#lagging(revision, since).map((link) => {
      const why = this.#polled.get(link) ?? link.obstacle({ asks: true });
      return [`${link.peer.site} did not apply revision ${revision}`, why ?? []].flat().join(': ');
    });
    return reasons.join('; ');
  }
}

function hasReached(link: PeerLink, revision: number, since: number): boolean {
  return link.receipts.covers(revision, since) || link.progress.hasDelivered('push', revision);
}

function unknownRevision(sent: number, revision: number): CoxswainError {
  const message = `waitForAll: sent is ${sent}, but this site is only at revision ${revision}`;
  return invalidArgument(message);
}

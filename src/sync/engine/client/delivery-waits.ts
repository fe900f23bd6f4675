// Waits until every peer has this site's writes, on any member.
//
// Only the leader replicates, so another member does not see the peers' progress. It asks for it
// with handshakes, which move no data. It must also have applied the write itself first: compared
// with a log that lacks the write, every peer looks up to date.
import type { Clock, WaitOptions } from '../../../contracts/index.ts';
import { CoxswainError } from '../../../errors.ts';
import { pause, type Waits } from '../../../host/index.ts';
import type { KvProposer } from '../../../kv/index.ts';
import { retryDelayMs } from '../../../lib/retry-delay.ts';
import { METADATA_NAMESPACE } from '../../stream/index.ts';
import type { PeerLink, SyncPeerStatus } from './peer-link.ts';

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
  failure?: unknown;
}

const POLL_MS = 25;
const DELAYS = { firstMs: 100, maxMs: 1000 };
const REVISION = { type: 'list', namespace: METADATA_NAMESPACE, prefix: '', limit: 0 } as const;

export class DeliveryWaits {
  readonly #parts: DeliveryParts;
  readonly #waiting = new Set<AwaitedWrite>();
  /** All calls share one loop of handshakes for each peer. The value is its last failure. */
  readonly #polled = new Map<PeerLink, string | undefined>();

  constructor(parts: DeliveryParts) {
    this.#parts = parts;
  }

  async until(sent: number | undefined, options: WaitOptions): Promise<readonly SyncPeerStatus[]> {
    const { links, machine, waits } = this.#parts;
    const isApplied = sent !== undefined && sent <= machine.revision;
    const delivery: AwaitedWrite = { revision: isApplied ? sent : undefined };
    const find = () => {
      if (delivery.failure !== undefined) throw delivery.failure;
      if (delivery.revision === undefined) return undefined;
      const lagging = this.#lagging(delivery.revision);
      for (const link of lagging) void this.#poll(link);
      return lagging.length > 0 ? undefined : [...links.values()].map((link) => link.status());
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

  #lagging(revision: number): readonly PeerLink[] {
    return [...this.#parts.links.values()].filter((link) => !link.hasDelivered('push', revision));
  }

  #isAwaited(link: PeerLink): boolean {
    const { closing, links } = this.#parts;
    if (closing.aborted || links.get(link.peer.site) !== link) return false;
    for (const { revision } of this.#waiting) {
      if (revision !== undefined && !link.hasDelivered('push', revision)) return true;
    }
    return false;
  }

  async #poll(link: PeerLink): Promise<void> {
    if (!link.hasAddress || this.#polled.has(link)) return;
    const { clock, closing, waits } = this.#parts;
    this.#polled.set(link, undefined);
    // A leader's own streams usually bring the news before the first pause is over.
    for (let failures = 0; ; ) {
      await pause(clock, failures === 0 ? POLL_MS : retryDelayMs(failures, DELAYS, 1), closing);
      if (!this.#isAwaited(link)) break;
      try {
        await link.handshake(closing);
        failures = 0;
        this.#polled.set(link, undefined);
      } catch (error) {
        failures++;
        this.#polled.set(link, (error as Error).message);
      }
      waits.look();
    }
    this.#polled.delete(link);
    waits.look();
  }

  #describe({ revision }: AwaitedWrite): string {
    if (revision === undefined) return 'this member did not catch up with its cluster';
    const reasons = this.#lagging(revision).map((link) => {
      const why = this.#polled.get(link) ?? link.obstacle({ asks: true });
      return [`${link.peer.site} did not apply revision ${revision}`, why ?? []].flat().join(': ');
    });
    return reasons.join('; ');
  }
}

function unknownRevision(sent: number, revision: number): CoxswainError {
  const message = `waitForAll: sent is ${sent}, but this site is only at revision ${revision}`;
  return new CoxswainError('ERR_INVALID_OPTION', message, { outcome: 'not-applied' });
}

// Stops a member from serving during a split brain.
//
// The problem: an operator runs `recover` on each of three members, or starts each alone at first.
// That makes three clusters of one name behind one list of members. Each has a majority of its own
// voters, so each confirms writes and grants the same lock.
//
// The rule: at most one cluster can have a majority of the list as its voters. A member of any
// other cluster refuses calls for as long as it hears a listed process of another cluster. It still
// adds empty members, so the split ends when the operator empties the other data directories.
import { pause, Wakeup } from '../../host/index.ts';
import { CLUSTER_NAMESPACE } from '../../lib/cluster-namespace.ts';
import {
  type ClusterCommand,
  type ClusterQuery,
  isSupervision,
} from '../../machines/hosting/core/commands.ts';
import type { RaftNode } from '../../node/index.ts';
import type { AnnouncingTransport } from './announcing-transport.ts';
import type { MemberList } from './member-list.ts';
import { RECORDS_PREFIX } from './member-records.ts';

export interface SplitWatchParts extends Pick<MemberList, 'clock' | 'listed' | 'logger'> {
  readonly node: Pick<RaftNode<unknown, unknown>, 'fence' | 'status'> & {
    on(event: 'members' | 'closed', listener: () => void): unknown;
  };
  readonly transport: AnnouncingTransport;
  readonly signal: AbortSignal;
}

const LOOK_MS = 100;
const IDLE_MS = 3_600_000;
/** The first write waits this long for a listed address that neither answers nor refuses. */
const FIRST_CALLS_MS = 1000;
const FIRST_CALLS_LOOK_MS = 10;

export class SplitWatch {
  readonly #parts: SplitWatchParts;
  #started: Promise<void> | undefined;

  constructor(parts: SplitWatchParts) {
    this.#parts = parts;
  }

  /** Why this member refuses calls. Undefined unless it knows of a split brain. */
  get reason(): string | undefined {
    return this.#parts.node.fence.rule?.reason;
  }

  /** Call it when the member has caught up. Resolves once the listed addresses have been tried. */
  start(): Promise<void> {
    this.#started ??= this.#start();
    return this.#started;
  }

  async #start(): Promise<void> {
    const { clock, signal, transport } = this.#parts;
    const endMs = clock.now() + FIRST_CALLS_MS;
    while (this.#look() && transport.isCalling && clock.now() < endMs && !signal.aborted) {
      await pause(clock, FIRST_CALLS_LOOK_MS, signal);
    }
    void this.#watch();
  }

  async #watch(): Promise<void> {
    const { clock, node, signal } = this.#parts;
    const wakeup = new Wakeup(clock);
    for (const event of ['members', 'closed'] as const) node.on(event, wakeup.wake);
    while (!signal.aborted && node.status().running) {
      await wakeup.pause(this.#look() ? LOOK_MS : IDLE_MS, signal);
    }
  }

  /** Raises or lowers the fence. Returns false if the voters are a majority of the list. */
  #look(): boolean {
    const { listed, logger, node, transport } = this.#parts;
    const { id: self, voters } = node.status();
    const ids = listed.map(({ id }) => id);
    const votes = ids.filter((id) => voters.includes(id)).length;
    const isMinority = voters.includes(self) && 2 * votes <= ids.length;
    transport.callListed('minority', isMinority);
    const foreign = [...transport.inOtherClusters(), ...transport.inTwinClusters()];
    const other = isMinority ? ids.find((id) => foreign.includes(id)) : undefined;
    const reason = other === undefined ? undefined : splitBrain(other);
    if (reason === this.reason) return isMinority;
    node.fence.rule = reason === undefined ? undefined : { reason, allows: isUpkeep };
    if (reason === undefined)
      logger.info({ recovered: true }, 'the split brain is over, and calls are served');
    else logger.error({ member: other }, reason);
    return isMinority;
  }
}

function splitBrain(other: string): string {
  return (
    `split brain: ${other} is listed, but belongs to another cluster of this name. This member ` +
    'refuses calls, because its own cluster has no majority of the list. Decide which cluster to ' +
    'keep, and start the members of the others with empty data directories'
  );
}

/** True for what a member needs in order to start, to add others, and to make a backup. */
function isUpkeep(unchecked: unknown): boolean {
  const request = unchecked as ClusterCommand | ClusterQuery;
  switch (request?.type) {
    case 'machine-versions':
    case 'raise-machines':
    case 'birth':
      return true;
    case 'get':
      return request.namespace === CLUSTER_NAMESPACE;
    case 'write':
      return Array.isArray(request.writes) && request.writes.every(isRecordOfMembers);
    default:
      return isSupervision(request as ClusterCommand);
  }
}

function isRecordOfMembers(write: { readonly namespace?: string; readonly key?: string }): boolean {
  return write?.namespace === CLUSTER_NAMESPACE && String(write.key).startsWith(RECORDS_PREFIX);
}

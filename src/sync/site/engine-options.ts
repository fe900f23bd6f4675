// The options of a SyncEngine, and their checks.
import type { Clock, Logger, SyncCarrier } from '../../contracts/index.ts';
import type { KvMachine, KvProposer } from '../../kv/index.ts';
import {
  ANYTHING,
  CLOCK,
  checkArgument,
  checkOptions,
  FUNCTION,
  guard,
  isObject,
  type Rule,
  type Rules,
  TEXT,
  wholeNumber,
  withMethods,
} from '../../lib/check-arguments.ts';
import { checkGrantedNames } from '../../lib/grants.ts';
import { STRATEGIES } from '../../lib/sync-rules.ts';
import { METADATA_NAMESPACE, type SyncStrategy } from '../protocol/index.ts';
import type { VersionPlanner } from '../receiver/version-planner.ts';

/** Another site to replicate with. */
export interface SyncPeer {
  /** The site's name, without the epoch. */
  readonly site: string;
  /**
   * The addresses of its members, any of which can serve requests. This site connects to peers that
   * have `addresses`; the others must connect to it. One direction is enough to replicate both
   * ways.
   */
  readonly addresses?: readonly string[];
  /** Default: the `strategies` of the engine. */
  readonly strategies?: readonly SyncStrategy[];
  /**
   * A peer without `addresses` is considered lost once it has sent no request for this long, in ms.
   * Default: a minute for each member of this site, and longer for a peer that connects less often.
   */
  readonly silenceMs?: number;
  /**
   * The bandwidth limit for this site's requests to the peer and their responses, in bytes per
   * second before compression. It requires `addresses`. If the peer also connects to this site, set
   * it there as well. At least 1000. Default: no limit.
   */
  readonly maxBytesPerSec?: number;
  /**
   * The namespaces that intentionally only one of the two sites replicates. The status, `waitFor`
   * and consistency checks report any other namespace that one site lacks. Default: none.
   */
  readonly unsharedNamespaces?: readonly string[];
  /**
   * Makes the peer a device that may read and write only these namespaces, each of which may end
   * with `*`. The peer must have no `addresses`. Default: no restriction.
   */
  readonly namespaces?: readonly string[];
}

/**
 * A `RaftNode` with a `KvMachine`, or a `LevelVersionStore`. A custom proposer should apply its
 * commands with a `term` from 2 on, and raise that term at each start. Only then is a restore of
 * its disk safe without `beginEpoch`.
 */
export interface SyncProposer extends KvProposer {
  /**
   * Restricts outgoing requests to the cluster's leader. Without it, this process sends them. With
   * a `RaftNode`, the engine follows the node's role instead, which needs no lease.
   */
  readonly whileLeader?: (
    work: (leadership: { readonly signal: AbortSignal }) => Promise<void>,
    options?: { readonly signal?: AbortSignal },
  ) => Promise<void>;
  /** The cluster's id changes when the cluster was recovered from a backup. */
  readonly status?: () => {
    readonly cluster: string;
    readonly voters?: readonly string[];
    readonly learners?: readonly string[];
  };
}

/** The options of a `SyncEngine`. */
export interface SyncEngineOptions {
  /** Writes to this site: a `RaftNode` or a `LevelVersionStore`. */
  readonly proposer: SyncProposer;
  /** The machine of this member. */
  readonly machine: KvMachine;
  /** One for each namespace that is replicated. A `VersionReceiver` is one. */
  readonly receivers: readonly VersionPlanner[];
  /**
   * Creates the receiver of another namespace, when a device asks for it and has a grant. With this
   * option, `receivers` may be empty. Default: devices get only the namespaces of `receivers`.
   */
  readonly receiverOf?: (namespace: string) => VersionPlanner;
  /** Carries requests to other sites: an `HttpCarrier` or a `TransportCarrier`. */
  readonly carrier: SyncCarrier;
  /** The sites to replicate with. `addPeer` adds others later. */
  readonly peers?: readonly SyncPeer[];
  /**
   * The strategies for each peer that has none of its own. Default: a `PushStrategy` and a
   * `PullStrategy` without options.
   */
  readonly strategies?: readonly SyncStrategy[];
  /**
   * The maximum number of dead letters from one peer. At the limit, a batch that would add more is
   * refused, and replication from that peer stalls until some are removed. Default 10 000.
   */
  readonly maxDeadLetters?: number;
  /**
   * The maximum number of tombstones to keep. Beyond it, or beyond a memory quota, the oldest are
   * purged. An edit that has not seen such a deletion resurrects the key. Default 1 000 000.
   */
  readonly maxTombstones?: number;
  /** Default: the system clock. */
  readonly clock?: Clock;
  /** Default: warnings and errors go to stderr. */
  readonly logger?: Logger;
  /**
   * Returns random numbers from 0 to 1. Set it to make a test repeatable. Default: `node:crypto`.
   */
  readonly random?: () => number;
}

const LIST: Rule = { accepted: 'a list', accepts: Array.isArray };
const SITE: Rule = {
  accepted: "the name of a site, without its epoch, such as 'eu'",
  accepts: (value) => typeof value === 'string' && /^[^@\s]{1,60}$/.test(value),
};
const ADDRESSES: Rule = {
  accepted: 'a list of addresses',
  accepts: (value) =>
    Array.isArray(value) && value.every((one) => typeof one === 'string' && one !== ''),
};

/** Replication metadata and conflict records are local to each site. */
const NAMESPACE: Rule = {
  accepted: "a name other than '.sync' and those that end with '.conflicts'",
  accepts: (value) =>
    typeof value === 'string' && value !== METADATA_NAMESPACE && !value.endsWith('.conflicts'),
};

const RECEIVER: Rule = withMethods('plan', 'renew', 'makeRoom');

const OPTIONS: Rules = {
  proposer: withMethods('propose', 'read'),
  machine: {
    accepted: 'a KvMachine',
    accepts: (value) => isObject(value) && 'siteLog' in value && 'settings' in value,
  },
  receivers: LIST,
  receiverOf: FUNCTION,
  carrier: withMethods('open', 'ask', 'close'),
  peers: LIST,
  strategies: STRATEGIES,
  maxDeadLetters: wholeNumber(1),
  maxTombstones: wholeNumber(1),
  clock: CLOCK,
  logger: withMethods('info', 'warn'),
  random: FUNCTION,
};

const PEER: Rules = {
  site: SITE,
  addresses: ADDRESSES,
  strategies: STRATEGIES,
  namespaces: guard(LIST),
  silenceMs: wholeNumber(1),
  maxBytesPerSec: wholeNumber(1000),
  unsharedNamespaces: {
    accepted: 'a list of namespaces',
    accepts: (value) => Array.isArray(value) && value.every(TEXT.accepts),
  },
};

/** Throws ERR_INVALID_OPTION. */
export function checkEngine(options: SyncEngineOptions): void {
  checkOptions('SyncEngine', options, OPTIONS);
  for (const name of ['proposer', 'machine', 'receivers', 'carrier'] as const) {
    checkArgument(`SyncEngine: ${name}`, options[name], OPTIONS[name] ?? ANYTHING);
  }
  const { receivers } = options;
  const accepted = 'one VersionReceiver for each namespace';
  const namespaces = new Set(receivers.map((receiver) => receiver?.namespace));
  checkArgument('SyncEngine: receivers', receivers, {
    accepted,
    accepts: () =>
      (receivers.length > 0 || options.receiverOf !== undefined) &&
      namespaces.size === receivers.length,
  });
  for (const receiver of receivers) {
    checkArgument('SyncEngine: receivers', receiver, RECEIVER);
    checkArgument('SyncEngine: receivers: namespace', receiver.namespace, NAMESPACE);
  }
}

/** Throws ERR_INVALID_OPTION unless `receiverOf` has returned a receiver of this namespace. */
export function checkReceiver(receiver: VersionPlanner, namespace: string): void {
  checkArgument('SyncEngine: the result of receiverOf', receiver, {
    accepted: `a VersionReceiver of the namespace ${JSON.stringify(namespace)}`,
    accepts: () => RECEIVER.accepts(receiver) && receiver.namespace === namespace,
  });
}

/** Throws ERR_INVALID_OPTION. */
export function checkPeer(call: string, peer: SyncPeer): void {
  checkArgument(`${call}: expiryMs`, Reflect.get(Object(peer), 'expiryMs'), {
    accepted: 'nothing, since time no longer removes a tombstone. Remove this option',
    accepts: (value) => value === undefined,
  });
  checkOptions(call, peer, PEER);
  checkArgument(`${call}: site`, peer.site, SITE);
  if (peer.namespaces !== undefined) {
    checkGrantedNames(`${call}: namespaces`, peer.namespaces);
    checkArgument(`${call}: namespaces`, peer.namespaces, {
      accepted: 'a list for a peer without addresses; a device connects to its hub',
      accepts: () => (peer.addresses ?? []).length === 0,
    });
  }
  checkArgument(`${call}: silenceMs`, peer.silenceMs, {
    accepted: 'a time for a peer without addresses; others are lost when requests to them fail',
    accepts: (value) => value === undefined || (peer.addresses ?? []).length === 0,
  });
  checkArgument(`${call}: maxBytesPerSec`, peer.maxBytesPerSec, {
    accepted: 'a limit for a peer with addresses; set it at the site that connects',
    accepts: (value) => value === undefined || (peer.addresses ?? []).length > 0,
  });
}

/** Throws ERR_INVALID_OPTION. A site's name is only certain once its log has been read. */
export function checkNotPeer(name: string, peers: ReadonlyMap<string, SyncPeer>): void {
  const accepted = 'other sites; to rename a cluster, call changeSettings before the engine starts';
  checkArgument('SyncEngine: peers: site', name, { accepted, accepts: () => !peers.has(name) });
}

export type SyncLimits = Required<Pick<SyncEngineOptions, 'maxDeadLetters' | 'maxTombstones'>>;

export function limitsOf(options: SyncEngineOptions): SyncLimits {
  const { maxDeadLetters = 10_000, maxTombstones = 1_000_000 } = options;
  return { maxDeadLetters, maxTombstones };
}

/** The number of members of this site. */
export function membersOf(proposer: SyncProposer): number {
  const { learners = [], voters = [] } = proposer.status?.() ?? {};
  return Math.max(1, voters.length + learners.length);
}

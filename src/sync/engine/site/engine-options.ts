// The options of a SyncEngine, and their checks.
import type { Clock, Logger, SyncCarrier } from '../../../contracts/index.ts';
import type { KvMachine, KvProposer } from '../../../kv/index.ts';
import {
  ANYTHING,
  CLOCK,
  checkArgument,
  checkOptions,
  FUNCTION,
  isObject,
  type Rule,
  type Rules,
  TEXT,
  wholeNumber,
  withMethods,
} from '../../../lib/check-arguments.ts';
import type { VersionPlanner } from '../../receiver/version-planner.ts';
import { METADATA_NAMESPACE, type SyncStrategy } from '../../stream/index.ts';

/** Another site to exchange versions with. */
export interface SyncPeer {
  /** Its name, without the epoch. */
  readonly site: string;
  /**
   * Where its members can be reached: any of them answers. Without an address this site only
   * answers that one, which is enough if the other side has an address of this site.
   */
  readonly addresses?: readonly string[];
  /** Default: a `PushStrategy` and a `PullStrategy` without options. */
  readonly strategies?: readonly SyncStrategy[];
  /**
   * Deletions are remembered until the peer has taken them, or was silent for so long, in ms. After
   * that, an edit by someone there who had not seen the deletion brings the key back. Default 30
   * days.
   */
  readonly expiryMs?: number;
  /**
   * A peer without `addresses` counts as lost once it has not called for so long, in ms. Default: a
   * minute for each member of this site, and longer for a peer that is seen to call less often.
   */
  readonly silenceMs?: number;
  /**
   * The most bytes per second, before compression, in the calls that this site makes to the peer
   * and in their answers. It needs `addresses`. If the peer calls too, set it there as well. At
   * least 1000. Default: no limit.
   */
  readonly maxBytesPerSec?: number;
  /**
   * The namespaces that only one of the two sites replicates, on purpose. The status, `waitFor` and
   * checks report all others that one site lacks. Default: none.
   */
  readonly unsharedNamespaces?: readonly string[];
}

/** A `RaftNode` with a `KvMachine`, or a `LevelVersionStore`. */
export interface SyncProposer extends KvProposer {
  /** Owns the asking in a cluster: only the leader asks. Without it, this process always does. */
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

export interface SyncEngineOptions {
  /** Writes to this site: a `RaftNode` or a `LevelVersionStore`. */
  readonly proposer: SyncProposer;
  /** The machine of this member. */
  readonly machine: KvMachine;
  /** One for each namespace that is replicated. A `VersionReceiver` is one. */
  readonly receivers: readonly VersionPlanner[];
  /** Takes questions to other sites: an `HttpCarrier` or a `TransportCarrier`. */
  readonly carrier: SyncCarrier;
  /** The sites to exchange versions with. `addPeer` adds others later. */
  readonly peers?: readonly SyncPeer[];
  /**
   * The most dead letters from one peer: a count. At the limit, a batch that would add more is
   * refused, and the exchange with that peer stops until there is room. Default 10 000.
   */
  readonly maxDeadLetters?: number;
  /**
   * The most deletions to remember for peers that have not taken them: a count. Beyond it, the
   * oldest are forgotten with a warning, as if the peer had expired. Default 1 000 000.
   */
  readonly maxTombstones?: number;
  /** Default: the system's. */
  readonly clock?: Clock;
  /** Default: nothing is logged. */
  readonly logger?: Logger;
  /**
   * Draws numbers from 0 to 1, so that a test can repeat a run. Default: those of `node:crypto`.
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
const STRATEGIES: Rule = {
  accepted: 'a list of strategies, such as a PushStrategy',
  accepts: (value) =>
    Array.isArray(value) &&
    value.every((one) => withMethods('due').accepts(one) && 'batch' in one && 'direction' in one),
};

/** Each site has its own notes about peers and conflicts. */
const NAMESPACE: Rule = {
  accepted: "a name other than '.sync' and those that end with '.conflicts'",
  accepts: (value) =>
    typeof value === 'string' && value !== METADATA_NAMESPACE && !value.endsWith('.conflicts'),
};

const OPTIONS: Rules = {
  proposer: withMethods('propose', 'read'),
  machine: {
    accepted: 'a KvMachine',
    accepts: (value) => isObject(value) && 'siteLog' in value && 'settings' in value,
  },
  receivers: LIST,
  carrier: withMethods('open', 'ask', 'close'),
  peers: LIST,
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
  expiryMs: wholeNumber(1),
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
    accepts: () => receivers.length > 0 && namespaces.size === receivers.length,
  });
  for (const receiver of receivers) {
    const rule = withMethods('plan', 'renew', 'makeRoom');
    checkArgument('SyncEngine: receivers', receiver, rule);
    checkArgument('SyncEngine: receivers: namespace', receiver.namespace, NAMESPACE);
  }
}

/** Throws ERR_INVALID_OPTION. */
export function checkPeer(call: string, peer: SyncPeer): void {
  checkOptions(call, peer, PEER);
  checkArgument(`${call}: site`, peer.site, SITE);
  checkArgument(`${call}: silenceMs`, peer.silenceMs, {
    accepted: 'a time for a peer without addresses; others are lost when calls to them fail',
    accepts: (value) => value === undefined || (peer.addresses ?? []).length === 0,
  });
  checkArgument(`${call}: maxBytesPerSec`, peer.maxBytesPerSec, {
    accepted: 'a limit for a peer with addresses; set it at the site that calls',
    accepts: (value) => value === undefined || (peer.addresses ?? []).length > 0,
  });
}

/** Throws ERR_INVALID_OPTION. The name of a site is certain only once its log was read. */
export function checkNotPeer(name: string, peers: ReadonlyMap<string, SyncPeer>): void {
  const accepted = 'other sites; to rename a cluster, call changeSettings before the engine starts';
  checkArgument('SyncEngine: peers: site', name, { accepted, accepts: () => !peers.has(name) });
}

export type SyncLimits = Required<Pick<SyncEngineOptions, 'maxDeadLetters' | 'maxTombstones'>>;

export function limitsOf(options: SyncEngineOptions): SyncLimits {
  const { maxDeadLetters = 10_000, maxTombstones = 1_000_000 } = options;
  return { maxDeadLetters, maxTombstones };
}

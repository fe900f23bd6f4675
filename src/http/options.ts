// The options of `createHandler`, and their validation.

import type { Clock, Logger, WaitOptions } from '../contracts/index.ts';
import {
  ANYTHING,
  BOOLEAN,
  CLOCK,
  checkArgument,
  checkOptions,
  LOGGER,
  type Rules,
  wholeNumber,
  withMethods,
} from '../lib/check-arguments.ts';
import type { RaftNode } from '../node/index.ts';
import type { Devices, SyncEngine } from '../sync/index.ts';
import type { Authenticator } from './access/authenticator.ts';
import type { AccessToken } from './access/tokens.ts';
import { parseHttpUrl } from './common/index.ts';
import type { ScanChannel, SiteNames } from './protocol/index.ts';
import type { ServedReaders } from './readers/reader-table.ts';
import type { ServedMachines, ServedRelease } from './served-machines.ts';

/** The methods of a `RaftNode` that the handler calls. */
export type ServedNode = Pick<
  RaftNode<never, unknown, never, unknown>,
  | 'backup'
  | 'changeMembers'
  | 'members'
  | 'propose'
  | 'read'
  | 'relay'
  | 'status'
  | 'transferLeadership'
>;

/**
 * The origin of a restored cluster.
 *
 * @internal
 */
export interface Lineage {
  /** The id that clients see: that of the cluster, and a suffix that differs for each restore. */
  readonly id: string;
  /** The ids that clients have seen of the clusters that its data came from. */
  readonly ancestors: readonly string[];
}

/**
 * With this option, a handler serves the processes that share a member's data directory. It asks
 * for no token and refuses no command, so nobody else may reach it.
 *
 * @internal
 */
export interface SharingParts {
  /** Returns undefined if the member takes writes, and otherwise waits for that. */
  readonly untilWritable: (wait: WaitOptions) => Promise<unknown> | undefined;
}

/** The options of `createHandler`. */
export interface ApiHandlerOptions {
  /** The node of this member. */
  readonly node: ServedNode;
  /** The state machine of that node: a `KvMachine`, or one from `defineMachine`. */
  readonly machine: object;
  /**
   * A token with all permissions, whose name is `admin`: 16 random characters or more, in ASCII.
   */
  readonly token?: string | undefined;
  /**
   * Tokens and their permissions, or the path of a JSON file with such a list, which is read again
   * every second. Give every member the same. Without `token` and `tokens`, the handler accepts
   * the generated token that `coxswain token` prints.
   */
  readonly tokens?: readonly AccessToken[] | string | undefined;
  /** The URLs at which clients reach all members. A client that knows one learns the others. */
  readonly urls?: readonly string[] | undefined;
  /** True: accepts plain `http:` from other hosts, such as a proxy that ends TLS. */
  readonly insecure?: boolean | undefined;
  /**
   * How many watches and claims to locks may wait on this member. One token may use half of them.
   * Default 40 000.
   */
  readonly maxWatchers?: number | undefined;
  /** The `devices` of a hub's `SyncEngine`, which admins then manage under `/v1/devices`. */
  readonly devices?: Devices | undefined;
  /** Receives warnings and unexpected errors. Default: they go to stderr. */
  readonly logger?: Logger | undefined;
  /** Default: the system clock. Tests use a `ManualClock`. */
  readonly clock?: Clock | undefined;
}

/** What `openCluster` adds. */
export interface MemberHandlerOptions extends ApiHandlerOptions {
  readonly authenticator?: Authenticator | undefined;
  readonly readers?: ServedReaders | undefined;
  readonly engine?: SyncEngine | undefined;
  readonly release?: ServedRelease | undefined;
  readonly lineage?: Lineage | undefined;
  /** Workers need these names to decide where a job runs. */
  readonly sites?: SiteNames | undefined;
  readonly machines?: ServedMachines | undefined;
  readonly scans?: ScanChannel | undefined;
  readonly sharing?: SharingParts | undefined;
  /** False while the member fails `/ready`. */
  readonly isReady?: (() => boolean) | undefined;
}

const NODE = withMethods('propose', 'read', 'status', 'members');
const MACHINE = withMethods('apply', 'query');
const RULES: Rules = {
  node: NODE,
  machine: MACHINE,
  // Their own checks show no secret in an error.
  token: ANYTHING,
  tokens: ANYTHING,
  urls: { accepted: 'a list of URLs', accepts: Array.isArray },
  insecure: BOOLEAN,
  maxWatchers: wholeNumber(2),
  devices: withMethods('add', 'list', 'update', 'remove'),
  logger: LOGGER,
  clock: CLOCK,
  authenticator: ANYTHING,
  readers: ANYTHING,
  engine: ANYTHING,
  release: ANYTHING,
  lineage: ANYTHING,
  sites: ANYTHING,
  machines: ANYTHING,
  scans: ANYTHING,
  sharing: ANYTHING,
  isReady: ANYTHING,
};

/** Throws ERR_INVALID_OPTION. */
export function checkHandlerOptions(options: ApiHandlerOptions): void {
  checkOptions('createHandler', options, RULES);
  checkArgument('createHandler: node', options.node, NODE);
  checkArgument('createHandler: machine', options.machine, MACHINE);
  for (const url of options.urls ?? []) {
    parseHttpUrl('createHandler: urls', url, options.insecure === true);
  }
}

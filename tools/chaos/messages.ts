// The messages between the members, their clients and the process that runs them all.
import type { Consistency, MemberId } from '../../src/index.ts';
import type { OperationOutcome } from '../../src/testkit/index.ts';
import type { Command, Query } from './registers.ts';

/** Bugs that can be planted in the members, to see whether they are found. */
export const canaries = ['lost-write', 'stale-read', 'no-session', 'split-lock'] as const;
export type Canary = (typeof canaries)[number];

/** The name of the clients' end of the network. */
export const CLIENTS = 'clients';
/** The namespace of the keys and locks that clients use over HTTP. */
export const NAMESPACE = 'chaos';
/** The ports of a member that has a network namespace to itself. */
export const [MEMBER_PORT, HTTP_PORT] = [7400, 7480];

export function tokenOf(name: 'admin' | 'app', secret: string): string {
  return `${name}-${secret}`;
}

/** How a member process is started. */
export interface Setup {
  readonly id: MemberId;
  readonly folder: string;
  /** The folder of the run. It remains when the process that started it is gone. */
  readonly root: string;
  /** The address at which this member reaches each of the others. */
  readonly routes: Readonly<Record<MemberId, string>>;
  readonly secret: string;
  readonly canary: Canary | undefined;
  readonly hasLeases?: boolean | undefined;
  /** True: it runs a `KvMachine`, and serves clients over HTTP. */
  readonly isHttp: boolean;
  /** Its address, if it has a network namespace to itself. */
  readonly host: string | undefined;
}

export function consistencyOf({
  canary,
  hasLeases,
}: Pick<Setup, 'canary' | 'hasLeases'>): Consistency {
  if (canary === 'stale-read') return 'local';
  return hasLeases ? 'lease' : 'linearizable';
}

/** What a member reports to the process that started it. */
export type Said =
  | { readonly type: 'listens'; readonly port: number }
  | { readonly type: 'ready'; readonly clientPort: number }
  | { readonly type: 'leads'; readonly term: number }
  /** The number of reads that a lease has answered since the last such report. */
  | { readonly type: 'leased'; readonly reads: number }
  | { readonly type: 'diverged'; readonly text: string }
  | { readonly type: 'stopped'; readonly code: string; readonly text: string };

/** If `client` is defined, the command uses that client's session. */
export type Asked =
  | { readonly type: 'propose'; readonly command: Command; readonly client?: string | undefined }
  | { readonly type: 'read'; readonly query: Query };

/** One line of JSON from a client. */
export interface Request {
  readonly number: number;
  readonly asked: Asked;
}

/** What became of a call. A read that was not answered is `failed`. */
export interface Fate {
  readonly outcome: OperationOutcome;
  readonly output?: unknown;
}

/** One line of JSON to a client. */
export interface Reply {
  readonly number: number;
  readonly fate: Fate;
}

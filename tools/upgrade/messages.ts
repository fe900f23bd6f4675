// What the parent of an upgrade and its processes tell each other.
import type { Build } from './builds.ts';
import type { Site } from './journal.ts';

export interface MemberSettings {
  readonly id: string;
  readonly data: string;
  readonly members: readonly { readonly id: string; readonly address: string }[];
  /** The `host:port` for workers and the other site. */
  readonly http: string;
  readonly peer: { readonly site: Site; readonly addresses: readonly string[] };
  readonly secret: string;
}

/** The one argument of a process, as JSON. */
export interface ProcessSettings {
  /** No other process of the run has this name. */
  readonly name: string;
  readonly build: Build;
  readonly site: Site;
  readonly journals: string;
  /** Undefined for a worker. */
  readonly member: MemberSettings | undefined;
  readonly urls: readonly string[];
}

export type Request =
  | { readonly type: 'start-load' | 'stop-load' | 'status' | 'snapshot' | 'state' }
  | { readonly type: 'check'; readonly stage: string }
  | { readonly type: 'transfer'; readonly to: string };

export interface MemberStatus {
  readonly leader: string | undefined;
  readonly machineVersion: number;
  readonly isReady: boolean;
}

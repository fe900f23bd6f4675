// The options of the inspector and their validation.

import type { IncomingMessage } from 'node:http';
import type { EventEmitter } from 'eventemitter3';
import type { Clock } from '../contracts/index.ts';
import {
  checkBoolean,
  checkFunctions,
  checkObject,
  checkText,
  invalidOption,
} from '../host/index.ts';
import { checkToken } from '../http/common/index.ts';
import type { KvMachine } from '../kv/index.ts';
import { checkKnown } from '../lib/check-arguments.ts';
import type { AlertManager, SyncMonitor } from '../monitor/index.ts';
import type { MachineStats } from '../monitor/internal.ts';
import type { MetricsSnapshot, NodeEvents, NodeStatus } from '../node/index.ts';
import type { ConflictStore, SyncEngine } from '../sync/index.ts';
import type { MachineDataAccess, MemberSample } from './messages.ts';

/** The part of a `RaftNode` that the inspector reads. It changes nothing. */
export interface InspectedNode extends Pick<EventEmitter<NodeEvents>, 'on' | 'off'> {
  readonly id: string;
  /** Returns the node's status. */
  status(): NodeStatus;
  /** Returns a snapshot of the node's metrics. */
  metrics(): MetricsSnapshot;
}

/** The part of a `SyncMonitor` that the inspector reads. */
export type InspectedSync = Pick<SyncMonitor, 'streams'> &
  Partial<Pick<SyncMonitor, 'checks' | 'engineTasks'>>;
/** The part of a `ConflictStore` that the inspector reads. */
export type InspectedConflicts = Pick<ConflictStore<unknown>, 'list'>;
/** The part of a `SyncEngine` that the inspector reads. */
export type InspectedHub = Pick<SyncEngine, 'peers'>;
/** The part of an `AlertManager` that the inspector reads. */
export type InspectedAlerts = Pick<AlertManager, 'active' | 'recent' | 'rules'>;

/**
 * Decides whether a request may see the data. A rejected promise denies access too. The scope is
 * `static` for the files of the page, which a browser loads before it can send a token.
 */
export type Authorize = (
  request: IncomingMessage,
  scope: 'static' | 'data',
) => boolean | Promise<boolean>;

/** A button on the page that runs an action on a member. */
export interface InspectorAction {
  /** The label of the button, such as `Restart`. */
  readonly name: string;
  /** Called with the id of the member that was chosen on the page. */
  readonly run: (member: string) => Promise<void>;
}

/** The options of `createInspector`. */
export interface InspectorOptions {
  /**
   * The nodes in this process, usually one. Pass a function if they are replaced while the process
   * runs: `nodes: () => cluster.nodes`.
   */
  readonly nodes: readonly InspectedNode[] | (() => readonly InspectedNode[]);
  /**
   * Access control for the data:
   *
   * - `{ token }`: anyone who enters the token, a random string of at least 16 characters. The page
   *   prompts for it. Use it only behind TLS.
   * - a function: every request for which it returns true. It is also called for the files of the
   *   page. Use it with your server's sessions or single sign-on.
   *
   * Default: anyone who enters the generated token, which `coxswain token` prints.
   */
  readonly access?: { readonly token: string } | Authorize;
  /**
   * The URLs of the members' inspectors, by member id: `https://b.example.org/inspector/`, or a
   * path such as `/b/inspector/` if one proxy serves them all. The page then connects to each
   * member directly, and keeps working when the process that served it stops.
   */
  readonly members?: Readonly<Record<string, string>>;
  /**
   * A replication monitor. The page then has a tab for its sites and one for its databases, with
   * the messages of their last errors. The sites tab also shows tasks and consistency checks, with
   * the names of some keys that differ.
   */
  readonly sync?: InspectedSync | undefined;
  /**
   * The store of conflicts between sites, or a list if there are several namespaces. The page then
   * shows the open conflicts, with their keys and values.
   */
  readonly conflicts?: InspectedConflicts | readonly InspectedConflicts[] | undefined;
  /** The `SyncEngine` of a hub. The page then has a tab for its devices. */
  readonly hub?: InspectedHub | undefined;
  /**
   * The `KvMachine` of a member in this process, or a function that returns it. The page then has a
   * tab for keys with their history, and one for locks with their holders and waiters.
   */
  readonly keys?: KvMachine | (() => KvMachine) | undefined;
  /**
   * True shows the values of keys, and the differences between versions. False also hides the
   * values of `conflicts`. By default, only those are shown.
   */
  readonly showValues?: boolean | undefined;
  /**
   * Returns the namespaces whose keys and locks a request may see, or undefined for all. A request
   * with a list sees no sites, databases, conflicts or alerts, because they may name other keys.
   */
  readonly namespaces?: ((request: IncomingMessage) => Iterable<string> | undefined) | undefined;
  /**
   * Lets visitors edit keys. The page then reads and writes them through `/v1/`, with a bearer
   * token that it asks for, so that token's permissions apply, and not `access`, `namespaces` or
   * `showValues`. Mount `createHandler` from `coxswain/http`, on the same origin. True
   * expects it beside the inspector, at `../v1/`; otherwise give its path, such as `/api/v1/`.
   * Default false.
   */
  readonly edit?: boolean | string | undefined;
  /** An alert manager. The page then has a tab for alerts and their rules. */
  readonly alerts?: InspectedAlerts | undefined;
  /** Buttons for the chosen member. Default: none. */
  readonly actions?: readonly InspectorAction[];
  /** Replaces the system clock in tests. */
  readonly clock?: Clock;
}

/** Returns a recent sample of the leader that the member with this sample follows. */
export type LeaderSample = (own: MemberSample) => MemberSample | undefined;

/** What `openCluster` adds. */
export interface MemberInspectorOptions extends InspectorOptions {
  readonly machines?: { readonly member: string; read(): readonly MachineStats[] } | undefined;
  readonly leaderSample?: LeaderSample | undefined;
  /** True if `access` admits only admins. */
  readonly isForAdmins?: boolean;
}

const NAMES: readonly string[] = [
  'nodes',
  'access',
  'members',
  'sync',
  'conflicts',
  'hub',
  'keys',
  'showValues',
  'namespaces',
  'edit',
  'alerts',
  'machines',
  'leaderSample',
  'isForAdmins',
  'actions',
  'clock',
];
/** The page sends tokens there, so it must not lead to another host, as `//host` does. */
const API_PATH = /^(\/[\w.~%@:+=,-]+)+\/?$/;
const MAX_TEXT = 1024;
/** Paths are checked as if they were on this host. */
const BASE = 'http://localhost';

/** Throws ERR_INVALID_OPTION. */
export function checkInspectorOptions(options: InspectorOptions): void {
  checkObject('options', options);
  // A misspelt option may hold a token, so the error shows no values.
  const names = Object.fromEntries(Object.keys(options).map((name) => [name, '(not shown)']));
  checkKnown('', names, NAMES);
  const { access, actions = [], alerts, conflicts = [], members = {}, nodes, sync } = options;
  if (typeof nodes !== 'function') checkNodes(nodes);
  checkAccess(access);
  checkObject('members', members);
  for (const [id, address] of Object.entries(members)) checkAddress(`members.${id}`, address);
  if (!Array.isArray(actions)) throw invalidOption('actions', actions, 'a list of { name, run }');
  for (const [at, action] of actions.entries()) {
    checkObject(`actions[${at}]`, action);
    checkText(`actions[${at}].name`, action.name, MAX_TEXT);
    checkFunctions(`actions[${at}]`, action, ['run']);
  }
  if (options.clock !== undefined)
    checkFunctions('clock', options.clock, ['now', 'wallMs', 'after']);
  if (sync !== undefined) checkFunctions('sync', sync, ['streams']);
  if (options.hub !== undefined) checkFunctions('hub', options.hub, ['peers']);
  if (alerts !== undefined) checkFunctions('alerts', alerts, ['active', 'recent', 'rules']);
  for (const store of [conflicts].flat()) checkFunctions('conflicts', store, ['list']);
  checkKeyOptions(options);
  apiPathOf(options);
}

/** Returns where the page finds `/v1/`, or undefined if it may not edit. */
export function apiPathOf({ edit = false }: InspectorOptions): string | undefined {
  if (typeof edit === 'boolean') return edit ? '../v1/' : undefined;
  if (typeof edit === 'string' && API_PATH.test(edit)) return edit.replace(/\/?$/, '/');
  throw invalidOption('edit', '(not shown)', "true, false, or a path such as '/api/v1/'");
}

/** Undefined without machines. As for keys, `edit` shows values to a token that may read them. */
export function machineDataAccessOf(
  options: MemberInspectorOptions,
): MachineDataAccess | undefined {
  const { edit = false, machines, showValues = false } = options;
  if (machines === undefined) return undefined;
  return edit === false && !showValues ? 'hidden' : 'shown';
}

function checkKeyOptions({ keys, namespaces, showValues = false }: InspectorOptions): void {
  if (keys !== undefined && typeof keys !== 'function' && keys?.overview === undefined) {
    throw invalidOption('keys', '(not shown)', 'a KvMachine, or a function that returns one');
  }
  checkBoolean('showValues', showValues);
  if (namespaces !== undefined && typeof namespaces !== 'function') {
    throw invalidOption('namespaces', namespaces, 'a function that returns a list');
  }
}

function checkNodes(nodes: unknown): void {
  if (!Array.isArray(nodes) || nodes.length === 0) {
    throw invalidOption('nodes', nodes, 'a list with a RaftNode, or a function that returns one');
  }
  for (const [at, node] of nodes.entries()) {
    checkObject(`nodes[${at}]`, node);
    checkFunctions(`nodes[${at}]`, node, ['status', 'metrics', 'on', 'off']);
  }
}

function checkAccess(access: InspectorOptions['access']): void {
  if (access === undefined || typeof access === 'function') return;
  if (typeof access === 'object' && access !== null && 'token' in access) {
    checkToken('access.token', access.token);
    return;
  }
  const accepted =
    "{ token } or a function. In place of 'loopback', leave the option out, and enter the token " +
    'that `npx coxswain token` prints';
  throw invalidOption('access', '(not shown)', accepted);
}

function checkAddress(name: string, address: string): void {
  checkText(name, address, MAX_TEXT);
  if (/^(https?:\/\/|\/(?![/\\]))/.test(address) && URL.canParse(address, BASE)) {
    const { hash, password, search, username } = new URL(address, BASE);
    if (hash + password + search + username === '') return;
  }
  const accepted = "an http: or https: URL without a password or a query, or a path such as '/b/'";
  throw invalidOption(name, '(not shown)', accepted);
}

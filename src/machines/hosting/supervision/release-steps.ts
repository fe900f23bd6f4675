// The two steps of a release that an operator takes: activating the held versions, and removing a
// machine. Neither can be undone, so each first asks every member for its build.
import type { Announcement } from '../../../cluster/rules/index.ts';
import { CoxswainError } from '../../../errors.ts';
import { KV_SINCE } from '../../../kv/internal.ts';
import { invalidArgument } from '../../../lib/error-helpers.ts';
import type { WaitingVersion } from '../../abilities/index.ts';
import type { SupervisedMachine } from '../core/supervised-machine.ts';
import { activationCommand } from '../core/version-hold.ts';
import type { SupervisionDeps } from './dependencies.ts';
import type { MissingMachines } from './missing-machines.ts';
import type { PeerVersions } from './peer-versions.ts';

export interface Discarded {
  readonly timers: number;
  /** With the dead letters. */
  readonly messages: number;
}

type MemberBuild = Pick<Announcement, 'held' | 'keys' | 'machines' | 'retired'>;
type Builds = ReadonlyMap<string, MemberBuild | undefined>;

export class ReleaseSteps {
  readonly #deps: SupervisionDeps;
  readonly #peers: PeerVersions;
  readonly #missing: MissingMachines;

  constructor(deps: SupervisionDeps, peers: PeerVersions, missing: MissingMachines) {
    this.#deps = deps;
    this.#peers = peers;
    this.#missing = missing;
  }

  absenceOf(name: string): CoxswainError | undefined {
    return this.#missing.refusalOfQuery(name) ?? this.#missing.refusalOfCall(name, false);
  }

  waiting(): readonly WaitingVersion[] {
    return this.#deps.node.metrics().health.waitingVersions ?? [];
  }

  /** Resolves with the versions that may now start. Rejects with ERR_CONDITION if one cannot. */
  async activate(): Promise<readonly WaitingVersion[]> {
    const { node, signal } = this.#deps;
    await this.#catchUp();
    const waiting = this.#waitingIn(await this.#builds());
    for (const { lacking, machine, version } of waiting) {
      if (lacking.length === 0) continue;
      throw refusal(
        `nothing was activated, because version ${version} of ${machine} waits for ` +
          `${lacking.join(', ')}. Every member must be running, with the same release`,
      );
    }
    if (waiting.length > 0) await node.propose(activationCommand(), { signal });
    return waiting;
  }

  /** Rejects with ERR_CONDITION, ERR_INVALID_OPTION or ERR_VERSION_UNSUPPORTED. */
  async removeMachine(name: string, discards: boolean): Promise<Discarded> {
    const { logger, machine, node, signal } = this.#deps;
    // The leader of this term is among those that answer below, or else logs nothing any more.
    const { term } = node.status();
    await this.#catchUp();
    if (machine.removed.includes(name)) return { timers: 0, messages: 0 };
    const supervised = this.#removable(name);
    const builds = [...(await this.#builds())];
    const others = builds.flatMap(([id, build]) => (build?.retired?.includes(name) ? [] : id));
    if (others.length > 0) {
      throw refusal(
        `the machine '${name}' was not removed. Every member must be running, and declare it as ` +
          `null in the option machines, which is not known of ${others.join(', ')}`,
      );
    }
    const pending = await supervised.betweenSteps(() => pendingIn(supervised, discards));
    const command = { type: 'remove-machine', machine: name, term } as const;
    if ((await node.propose(command, { signal })).result !== true) {
      throw refusal(`the machine '${name}' was not removed, because the leader changed; try again`);
    }
    logger.info({ machine: name, ...pending }, `the machine '${name}' was removed`);
    return pending;
  }

  #removable(name: string): SupervisedMachine {
    const { machine, node } = this.#deps;
    const supervised = machine.find(name);
    if (supervised === undefined) {
      const names = machine.inForce.map((each) => each.name).join(', ') || 'none';
      throw invalidArgument(`the cluster has no defined machine '${name}'; it has ${names}`);
    }
    if (node.status().machineVersion >= KV_SINCE.removedMachines) return supervised;
    const message =
      `a machine can be removed once version ${KV_SINCE.removedMachines} of the keys is active. ` +
      'coxswain status shows what that version waits for';
    throw new CoxswainError('ERR_VERSION_UNSUPPORTED', message, { outcome: 'not-applied' });
  }

  async #catchUp(): Promise<void> {
    const { node, signal } = this.#deps;
    await node.read({ type: 'machine-versions' }, { signal });
  }

  /** By member. It is undefined for one that does not answer. */
  async #builds(): Promise<Builds> {
    const { machine, self } = this.#deps;
    const answers = await this.#peers.askAll();
    const buildOf = (id: string) => (id === self ? machine.release.announced : answers.get(id));
    return new Map(this.#peers.members.map((id) => [id, buildOf(id)]));
  }

  /** The versions that any member has, and that are not active. */
  #waitingIn(builds: Builds): readonly WaitingVersion[] {
    const { machine, node } = this.#deps;
    const newer = (name: string, active: number, versionOf: (build?: MemberBuild) => number) => {
      const version = Math.max(...[...builds.values()].map(versionOf));
      const lacking = [...builds].flatMap(([id, build]) => (versionOf(build) < version ? id : []));
      return version > active ? [{ machine: name, version, lacking }] : [];
    };
    const listOf = (build?: MemberBuild) => build?.held ?? build?.machines ?? [];
    const versionIn = (list: ReturnType<typeof listOf>, name: string) =>
      list.find(([each]) => each === name)?.[1] ?? 0;
    const names = new Set([...builds.values()].flatMap(listOf).map(([name]) => name));
    return [
      ...newer('keys', node.status().machineVersion, (build) => build?.keys ?? 0),
      ...[...names].flatMap((name) =>
        newer(name, versionIn(machine.versions, name), (build) => versionIn(listOf(build), name)),
      ),
    ];
  }
}

/** Throws unless nothing is pending, or that may be discarded. */
function pendingIn(supervised: SupervisedMachine, discards: boolean): Discarded {
  const { machine, may, name } = supervised;
  if (!may.answer && !discards) throw supervised.distrust();
  const timers = machine.pendingTimers;
  const counts = machine.outbox.map(({ dead, pending, running }) => dead + pending + running);
  const messages = counts.reduce((sum, count) => sum + count, 0);
  if (discards || timers + messages === 0) return { timers, messages };
  throw refusal(
    `the machine '${name}' was not removed, because it has pending work (timers: ${timers}, ` +
      `messages and dead letters: ${messages}). Let a build with the machine finish that work, ` +
      'or add --discard',
  );
}

function refusal(message: string): CoxswainError {
  return new CoxswainError('ERR_CONDITION', message, { outcome: 'not-applied', retryable: false });
}

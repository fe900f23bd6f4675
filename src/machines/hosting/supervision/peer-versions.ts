// Knows from their announcements which versions the other members have, and who lacks one.

import {
  type Announcement,
  type CodePrints,
  isTransactionalIn,
  versionIn,
} from '../../../cluster/rules/index.ts';
import { pause } from '../../../host/index.ts';
import type { NodeStatus } from '../../../node/index.ts';
import type { WaitingVersion } from '../../abilities/index.ts';
import type { SupervisedMachine } from '../core/supervised-machine.ts';
import { NEVER, type SupervisionDeps } from './dependencies.ts';

/** What the members tell each other about their builds. */
export interface Announcements {
  onHeard: ((from: string, announcement: Announcement) => void) | undefined;
  readonly latest: ReadonlyMap<string, Announcement>;
  ask(id: string): void;
}

const ASK_MS = 1000;
/** A member that has been asked twice without an answer counts as stopped. */
export const SILENT_MS: number = 2.5 * ASK_MS;
const POLL_MS = 5;

export class PeerVersions {
  readonly #deps: SupervisionDeps;
  readonly #transport: Announcements;
  readonly #heard = new Map<string, Announcement>();
  readonly #heardMs = new Map<string, number>();
  #askedMs = Number.NEGATIVE_INFINITY;
  /** The versions that were waiting at the last step. */
  #waited = '';

  constructor(deps: SupervisionDeps, transport: Announcements) {
    this.#deps = deps;
    this.#transport = transport;
    transport.onHeard = (from, announcement) => this.#hear(from, announcement);
    for (const announcement of transport.latest.values()) this.#learn(announcement);
  }

  /** The versions of this member's code that are not active, with the members that lack them. */
  waiting(): readonly WaitingVersion[] {
    const { release, versions } = this.#deps.machine;
    const machines = release.wanted.flatMap((own) => {
      const [name, version] = own;
      return version > versionIn(versions, own) ? this.#waitingOf(name, version) : [];
    });
    return [...this.#heldKeys(), ...machines];
  }

  whoLacks(machine: string, version: number): string {
    const { isHeld, lacking } = this.#waitingOf(machine, version);
    if (lacking.length > 0) return `. It waits for ${lacking.join(', ')}`;
    return isHeld ? '. It is held until an operator runs coxswain activate' : '';
  }

  /** The highest version of a defined machine that all members offer. 0 if one has been silent. */
  commonVersion(machine: string, withinMs: number = SILENT_MS): number {
    const { self } = this.#deps;
    const versionOf = (id: string) =>
      id === self || this.silentMs(id) <= withinMs
        ? versionIn(this.#buildOf(id).machines ?? [], [machine, 0])
        : 0;
    return Math.min(...this.members.map(versionOf));
  }

  /** Asks all other members again. Resolves with the answers that come in time. */
  async askAll(): Promise<ReadonlyMap<string, Announcement>> {
    const { clock, signal } = this.#deps;
    const askedMs = clock.now();
    const earlier = new Set(this.#heard.values());
    const answers = () => new Map([...this.#heard].filter(([, heard]) => !earlier.has(heard)));
    this.announce();
    while (this.#others().some((id) => !answers().has(id))) {
      if (signal.aborted || clock.now() >= askedMs + SILENT_MS) break;
      await pause(clock, POLL_MS, signal);
    }
    return answers();
  }

  /** Asks all members again. Resolves with true if each of them answers that it has the version. */
  async confirm(machine: string, version: number): Promise<boolean> {
    const { clock, signal } = this.#deps;
    const askedMs = clock.now();
    this.announce();
    while (this.commonVersion(machine, clock.now() - askedMs) < version) {
      if (signal.aborted || clock.now() >= askedMs + ASK_MS) return false;
      await pause(clock, POLL_MS, signal);
    }
    return true;
  }

  /** True if the member has announced code that runs the active version by logging its commands. */
  logsCommands(id: string, { name, version }: SupervisedMachine): boolean {
    const code = this.codeOf(id, name);
    return code !== undefined && !isTransactionalIn(code, version);
  }

  /** True once no member runs the version by logging its commands, as 0.8.0 may. */
  areTransactional(machine: string, version: number): boolean {
    return this.members.every((id) => {
      const code = this.codeOf(id, machine);
      return code !== undefined && isTransactionalIn(code, version);
    });
  }

  /** The latest announcement of each member that has been heard. */
  get heard(): ReadonlyMap<string, Announcement> {
    return this.#heard;
  }

  /** All members, this one included. */
  get members(): readonly string[] {
    return [this.#deps.self, ...this.#others()];
  }

  codeOf(id: string, machine: string): CodePrints | undefined {
    const code = id === this.#deps.self ? this.#deps.machine.code : this.#heard.get(id)?.code;
    return code?.find(([name]) => name === machine)?.[1];
  }

  /** How long ago the member has last announced itself. */
  silentMs(id: string): number {
    return this.#deps.clock.now() - (this.#heardMs.get(id) ?? Number.NEGATIVE_INFINITY);
  }

  /** The members, this one included, whose code has a later version than the active one. */
  aheadOf({ name, version }: SupervisedMachine): readonly string[] {
    return this.members.filter((id) => (this.codeOf(id, name)?.version ?? 0) > version);
  }

  /** Tells all members which code this one runs, and asks for theirs. */
  announce(): void {
    for (const id of this.#others()) this.#transport.ask(id);
  }

  /** Asks the members whose code is not known, or may be about to change. */
  step(status: NodeStatus): number {
    const { clock, machine: cluster, notices } = this.#deps;
    const waiting = this.waiting();
    if (waiting.length + cluster.machines.length === 0) return NEVER;
    const others = this.#others();
    const isMoving =
      waiting.length + cluster.missing.length > 0 ||
      cluster.defined.some((each) => each.waitsForStart);
    const asked = isMoving ? others : others.filter((id) => !this.#heard.has(id));
    if (asked.length === 0) return NEVER;
    if (clock.now() < this.#askedMs + ASK_MS) return this.#askedMs + ASK_MS;
    this.#askedMs = clock.now();
    for (const id of asked) this.#transport.ask(id);
    // The members of a new cluster need a moment to hear each other.
    const waited = status.leader === undefined ? '' : JSON.stringify(waiting);
    for (const { isHeld, lacking, machine, version } of waited !== '' && waited === this.#waited
      ? waiting
      : []) {
      const isKeys = isHeld && !cluster.supported.some(([name]) => name === machine);
      const subject = `version ${version} of the ${isKeys ? 'keys' : `machine '${machine}'`}`;
      const fields = { machine, version, members: lacking };
      if (lacking.length > 0)
        notices.once('warn', fields, `${subject} waits for ${lacking.join(', ')}`);
      else if (isHeld) notices.once('info', fields, `${subject} waits for coxswain activate`);
    }
    this.#waited = waited;
    return this.#askedMs + ASK_MS;
  }

  /** The members that do not offer the version, or that the leader does not hear. */
  lacking(machine: string, version: number, countsHeld: boolean = false): readonly string[] {
    const { machine: cluster, node, self } = this.#deps;
    const status = node.status();
    const wanted = cluster.supported.find(([name]) => name === machine) ?? [machine, version];
    const has = (id: string) => {
      const { held, machines = [] } = this.#buildOf(id);
      return versionIn((countsHeld && held) || machines, wanted) >= version;
    };
    const isDown = (id: string) =>
      node.owner.absent.ids.includes(id) ||
      status.followers.some(
        (each) => each.id === id && each.silentMs > status.electionTimeoutMs[1],
      );
    const others = this.#others().filter((id) => !has(id) || isDown(id));
    return has(self) ? others : [self, ...others];
  }

  #waitingOf(machine: string, version: number): WaitingVersion {
    const lacking = this.lacking(machine, version, true);
    const isHeld = this.lacking(machine, version).length > lacking.length;
    return { machine, version, lacking, ...(isHeld && { isHeld }) };
  }

  /** The node reports a version of the keys only if this member does not hold it. */
  #heldKeys(): readonly WaitingVersion[] {
    const { release, version } = this.#deps.machine;
    if (!release.hold.isOn || release.activeKeysVersion() >= version) return [];
    const lacking = this.#others().filter((id) => (this.#heard.get(id)?.keys ?? 0) < version);
    return [{ machine: 'keys', version, lacking, isHeld: true }];
  }

  #buildOf(id: string): Pick<Announcement, 'held' | 'machines'> {
    const { machine, self } = this.#deps;
    return id === self ? machine.release.announced : (this.#heard.get(id) ?? {});
  }

  #others(): readonly string[] {
    const { node, self } = this.#deps;
    return node.owner.absent.neededForVersions.filter((id) => id !== self);
  }

  /** A member that joins hears the leader's announcement before any entry (`InstanceGate`). */
  #learn({ code = [], earlier }: Announcement): void {
    const { machine } = this.#deps;
    for (const [name, facts] of earlier ?? []) machine.definedPart(name)?.earlier.learn(facts);
    if (earlier !== undefined) return;
    for (const [name, prints] of code) {
      // Its newest version may still wait.
      machine.definedPart(name)?.learnFrom(prints, [prints.version - 1 || 1, prints.version]);
    }
  }

  #hear(from: string, announcement: Announcement): void {
    // A process that has no node yet does not say which code it has.
    if (announcement.phase === 'empty') return;
    const { wake } = this.#deps;
    const before = this.#heard.get(from);
    this.#heard.set(from, announcement);
    this.#learn(announcement);
    this.#heardMs.set(from, this.#deps.clock.now());
    if (String(before?.indexing) !== String(announcement.indexing)) wake();
    if (JSON.stringify(before?.code) === JSON.stringify(announcement.code)) return;
    wake();
  }
}

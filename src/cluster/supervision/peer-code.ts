// Knows which code the other members run, from their announcements: who lacks a version or a
// command, and whose code differs under the same version.
import { CoxswainError } from '../../errors.ts';
import type { WaitingVersion } from '../../machines/abilities/index.ts';
import { kindOfCall, nameOfCall, sinceOfCall } from '../../machines/defined/index.ts';
import type { NodeStatus } from '../../node/index.ts';
import type { CustomCall } from '../machines/commands.ts';
import type { SupervisedMachine } from '../machines/supervised-machine.ts';
import type { AnnouncingTransport } from '../membership/announcing-transport.ts';
import {
  type Announcement,
  type CodePrints,
  commandsIn,
  FIRST_PROVENANCE,
  findCodeChanges,
  isStandInFor,
  type MachineReport,
  textOf,
  versionIn,
} from '../rules/index.ts';
import { NEVER, type SupervisionDeps } from './dependencies.ts';

const ASK_MS = 1000;

export class PeerCode {
  readonly #deps: SupervisionDeps;
  readonly #transport: Pick<AnnouncingTransport, 'ask' | 'onHeard'>;
  readonly #heard = new Map<string, Announcement>();
  readonly #heardMs = new Map<string, number>();
  /** By machine and command: the members, this one included, that have announced the command. */
  #havers = new Map<string, Map<string, number>>();
  /** By machine: the members whose code is known. */
  #known = new Map<string, readonly string[]>();
  #askedMs = Number.NEGATIVE_INFINITY;
  /** The versions that were waiting at the last step. */
  #waited = '';

  constructor(deps: SupervisionDeps, transport: Pick<AnnouncingTransport, 'ask' | 'onHeard'>) {
    this.#deps = deps;
    this.#transport = transport;
    this.#index();
    transport.onHeard = (from, announcement) => this.#hear(from, announcement);
  }

  /** The versions of this member's code that are not in force, with the members that lack them. */
  waiting(): readonly WaitingVersion[] {
    const { machine } = this.#deps;
    return machine.supported.flatMap((supported) => {
      const [name, version] = supported;
      if (version <= versionIn(machine.versions, supported)) return [];
      return [{ machine: name, version, lacking: this.#lacking(name, version) }];
    });
  }

  whoLacks(machine: string, version: number): string {
    const lacking = this.#lacking(machine, version);
    return lacking.length === 0 ? '' : `. It waits for ${lacking.join(', ')}`;
  }

  /** A member that is down, or runs an earlier release of this library, holds up nothing. */
  refusalOf({ call, machine }: CustomCall): CoxswainError | undefined {
    const name = nameOfCall(call);
    const known = this.#known.get(machine) ?? [];
    if (this.#havers.get(machine)?.get(name) === known.length) return undefined;
    // Such a call is a query or a migration, or is refused by every member alike.
    const inForce = this.#deps.machine.find(machine)?.version ?? 0;
    if (kindOfCall(call) !== 'command' || sinceOfCall(call) > inForce) return undefined;
    const { electionTimeoutMs, followers } = this.#deps.node.status();
    const isRunning = (id: string) =>
      id === this.#deps.self ||
      followers.some((each) => each.id === id && each.silentMs < electionTimeoutMs[0]);
    const lacks = (id: string) => !this.#commandsOf(id, machine).includes(name);
    const lacking = known.filter((id) => lacks(id) && isRunning(id));
    if (lacking.length === 0) return undefined;
    const message =
      `${name}: the code of ${lacking.join(', ')} lacks this command of the machine ` +
      `'${machine}'. A new command needs a new version and since, and an old one must stay`;
    return new CoxswainError('ERR_VERSION_UNSUPPORTED', message, { retryable: true });
  }

  /** How long ago the member has last announced itself. */
  silentMs(id: string): number {
    return this.#deps.clock.now() - (this.#heardMs.get(id) ?? Number.NEGATIVE_INFINITY);
  }

  /** The machines whose calls the member could answer with the code of their version. */
  servedBy(id: string): readonly string[] {
    const { code = [], phase, serves } = this.#heard.get(id) ?? {};
    const { machine } = this.#deps;
    const isInForce = ([name, { version }]: (typeof code)[number]) =>
      phase === 'member' && version === machine.find(name)?.version;
    return serves ?? code.filter(isInForce).map(([name]) => name);
  }

  /** True if all other members have lately announced a later version than the one in force. */
  haveLaterVersion({ name, version }: SupervisedMachine, withinMs: number): boolean {
    const hasIt = (id: string) =>
      this.silentMs(id) < withinMs && (this.#codeOf(id, name)?.version ?? 0) > version;
    return this.#othersIn(this.#deps.node.status()).every(hasIt);
  }

  /** The members, this one included, whose code has a later version than the one in force. */
  aheadOf({ name, version }: SupervisedMachine): readonly string[] {
    const ids = [this.#deps.self, ...this.#othersIn(this.#deps.node.status())];
    return ids.filter((id) => (this.#codeOf(id, name)?.version ?? 0) > version);
  }

  /** The other members that have announced themselves with an earlier release of this library. */
  earlierReleases(): readonly string[] {
    const isEarlier = (id: string) => this.#heard.has(id) && !this.#heard.get(id)?.serves;
    return this.#othersIn(this.#deps.node.status()).filter(isEarlier);
  }

  /** True if another member runs the version in force with other text than this one. */
  runOtherCode({ name, version }: SupervisedMachine): boolean {
    const ids = [this.#deps.self, ...this.#othersIn(this.#deps.node.status())];
    const codes = ids.flatMap((id) => this.#codeOf(id, name) ?? []);
    const kindOf = (code: CodePrints) => `${isStandInFor(code, version)} ${textOf(code, version)}`;
    return new Set(codes.map(kindOf)).size > 1;
  }

  /** An earlier release of this library does not report that it is a stand-in. */
  complete(member: string, report: MachineReport): MachineReport {
    if (report.provenance !== undefined) return report;
    const code = this.#codeOf(member, report.name);
    const version = this.#deps.machine.find(report.name)?.version ?? 0;
    const isEarlier = this.#heard.get(member)?.serves === undefined;
    if (code === undefined || !isEarlier || !isStandInFor(code, version)) return report;
    const provenance = { ...FIRST_PROVENANCE, unprovenAt: 1 };
    return { ...report, version, isStandIn: true, provenance };
  }

  /** Tells all members which code this one runs, and asks for theirs. */
  announce(): void {
    for (const id of this.#othersIn(this.#deps.node.status())) this.#transport.ask(id);
  }

  /** Asks the members whose code is not known, or may be about to change. */
  step(status: NodeStatus): number {
    const { clock, notices } = this.#deps;
    const waiting = this.waiting();
    const isUneven = [...this.#havers].some(([machine, counts]) =>
      [...counts.values()].some((count) => count < (this.#known.get(machine)?.length ?? 0)),
    );
    const others = this.#othersIn(status);
    const isMoving = waiting.length > 0 || isUneven;
    const asked = isMoving ? others : others.filter((id) => !this.#heard.has(id));
    if (asked.length === 0) return NEVER;
    if (clock.now() < this.#askedMs + ASK_MS) return this.#askedMs + ASK_MS;
    this.#askedMs = clock.now();
    for (const id of asked) this.#transport.ask(id);
    // The members of a new cluster need a moment to hear each other.
    const waited = status.leader === undefined ? '' : JSON.stringify(waiting);
    for (const { lacking, machine, version } of waited !== '' && waited === this.#waited
      ? waiting
      : []) {
      if (lacking.length === 0) continue;
      const members = lacking.join(', ');
      const message = `version ${version} of the machine '${machine}' waits for ${members}`;
      notices.once('warn', { machine, version, members: lacking }, message);
    }
    this.#waited = waited;
    return this.#askedMs + ASK_MS;
  }

  /** The members that have not announced the version, or that the leader does not hear. */
  #lacking(machine: string, version: number): readonly string[] {
    const { machine: cluster, node, self } = this.#deps;
    const status = node.status();
    const wanted = cluster.supported.find(([name]) => name === machine) ?? [machine, version];
    const has = (versions: Announcement['machines'] = []) => versionIn(versions, wanted) >= version;
    const isDown = (id: string) =>
      status.followers.some(
        (each) => each.id === id && each.silentMs > status.electionTimeoutMs[1],
      );
    const others = this.#othersIn(status).filter(
      (id) => !has(this.#heard.get(id)?.machines) || isDown(id),
    );
    return has(cluster.supported) ? others : [self, ...others];
  }

  #othersIn({ learners, voters }: NodeStatus): readonly string[] {
    return [...voters, ...learners].filter((id) => id !== this.#deps.self);
  }

  #hear(from: string, announcement: Announcement): void {
    // A process that has no node yet does not say which code it has.
    if (announcement.phase === 'empty') return;
    const { machine, notices, wake } = this.#deps;
    const before = this.#heard.get(from);
    this.#heard.set(from, announcement);
    this.#heardMs.set(from, this.#deps.clock.now());
    if (String(before?.serves) !== String(announcement.serves)) wake();
    if (JSON.stringify(before?.code) === JSON.stringify(announcement.code)) return;
    this.#index();
    wake();
    for (const [name, ours] of machine.code) {
      const theirs = this.#codeOf(from, name);
      const { phrases = [] } = theirs === undefined ? {} : findCodeChanges(ours, theirs);
      if (phrases.length === 0) continue;
      const message =
        `${from} runs other code for the machine '${name}' than this member: ` +
        `${phrases.join(', ')}. If that changes what it does, it needs a new version`;
      notices.once('warn', { machine: name, member: from }, message);
    }
  }

  #commandsOf(id: string, machine: string): readonly string[] {
    const code = this.#codeOf(id, machine);
    return code === undefined ? [] : commandsIn(code);
  }

  #codeOf(id: string, machine: string): CodePrints | undefined {
    const code = id === this.#deps.self ? this.#deps.machine.code : this.#heard.get(id)?.code;
    return code?.find(([name]) => name === machine)?.[1];
  }

  /** Makes the usual case of `refusalOf` two lookups. */
  #index(): void {
    const ids = [this.#deps.self, ...this.#heard.keys()];
    this.#havers = new Map();
    this.#known = new Map();
    for (const [machine] of this.#deps.machine.supported) {
      const known = ids.filter((id) => this.#codeOf(id, machine) !== undefined);
      const counts = new Map<string, number>();
      for (const name of known.flatMap((id) => this.#commandsOf(id, machine))) {
        counts.set(name, (counts.get(name) ?? 0) + 1);
      }
      this.#known.set(machine, known);
      this.#havers.set(machine, counts);
    }
  }
}

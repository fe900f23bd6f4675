// Compares the fingerprints of the members' code: who lacks a command, and whose code differs under
// the same version.
import { CoxswainError } from '../../../errors.ts';
import { kindOfCall, nameOfCall, sinceOfCall } from '../../../machines/defined/index.ts';
import {
  type CodePrints,
  commandsIn,
  findCodeChanges,
  isStandInFor,
  textOf,
} from '../../rules/index.ts';
import type { CustomCall } from '../core/commands.ts';
import type { SupervisedMachine } from '../core/supervised-machine.ts';
import type { SupervisionDeps } from '../supervision/dependencies.ts';
import type { PeerVersions } from '../supervision/peer-versions.ts';

export class PeerCode {
  readonly #deps: SupervisionDeps;
  readonly #peers: PeerVersions;
  /** By machine and command: the members, this one included, that have announced the command. */
  #havers = new Map<string, Map<string, number>>();
  /** By machine: the members whose code is known. */
  #known = new Map<string, readonly string[]>();

  constructor(deps: SupervisionDeps, peers: PeerVersions) {
    this.#deps = deps;
    this.#peers = peers;
    this.#index();
    peers.onCode = (member) => this.#hear(member);
  }

  /** True if some member lacks a command that another one has. */
  get isUneven(): boolean {
    return [...this.#havers].some(([machine, counts]) =>
      [...counts.values()].some((count) => count < (this.#known.get(machine)?.length ?? 0)),
    );
  }

  /** A member that is down holds up nothing. */
  refusalOf({ call, machine }: CustomCall): CoxswainError | undefined {
    const name = nameOfCall(call);
    const known = this.#known.get(machine) ?? [];
    if (this.#havers.get(machine)?.get(name) === known.length) return undefined;
    // Such a call is a query or a migration, or is refused by every member alike.
    const activeVersion = this.#deps.machine.find(machine)?.version ?? 0;
    if (kindOfCall(call) !== 'command' || sinceOfCall(call) > activeVersion) return undefined;
    const { electionTimeoutMs, followers } = this.#deps.node.status();
    const isRunning = (id: string) =>
      id === this.#deps.self ||
      followers.some((each) => each.id === id && each.silentMs < electionTimeoutMs[0]);
    const lacks = (id: string) => !this.#commandsOf(id, machine).includes(name);
    const lacking = known.filter((id) => lacks(id) && isRunning(id));
    if (lacking.length === 0) return undefined;
    const message =
      `${name}: the build on ${lacking.join(', ')} lacks this command of the machine ` +
      `'${machine}'. A new command needs a new version and since, and an old one must stay`;
    return new CoxswainError('ERR_VERSION_UNSUPPORTED', message, { retryable: true });
  }

  /** True if another member runs the active version with other text than this one. */
  runOtherCode({ name, record, version }: SupervisedMachine): boolean {
    if (record === undefined) return false;
    const codes = this.#peers.members.flatMap((id) => this.#peers.codeOf(id, name) ?? []);
    const kindOf = (code: CodePrints) => `${isStandInFor(code, version)} ${textOf(code, version)}`;
    return new Set(codes.map(kindOf)).size > 1;
  }

  #hear(from: string): void {
    const { machine, notices } = this.#deps;
    this.#index();
    for (const [name, ours] of machine.code) {
      const theirs = this.#peers.codeOf(from, name);
      const { phrases = [] } = theirs === undefined ? {} : findCodeChanges(ours, theirs);
      if (phrases.length === 0) continue;
      const message =
        `${from} runs another build of the machine '${name}' than this member: ` +
        `${phrases.join(', ')}. If that changes what it does, it needs a new version`;
      notices.once('warn', { machine: name, member: from }, message);
    }
  }

  #commandsOf(id: string, machine: string): readonly string[] {
    const code = this.#peers.codeOf(id, machine);
    return code === undefined ? [] : commandsIn(code);
  }

  /** Makes the usual case of `refusalOf` two lookups. */
  #index(): void {
    const ids = [this.#deps.self, ...this.#peers.heard.keys()];
    this.#havers = new Map();
    this.#known = new Map();
    for (const [machine] of this.#deps.machine.supported) {
      const known = ids.filter((id) => this.#peers.codeOf(id, machine) !== undefined);
      const counts = new Map<string, number>();
      for (const name of known.flatMap((id) => this.#commandsOf(id, machine))) {
        counts.set(name, (counts.get(name) ?? 0) + 1);
      }
      this.#known.set(machine, known);
      this.#havers.set(machine, counts);
    }
  }
}

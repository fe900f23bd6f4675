// Makes `ready()` and the calls of a machine wait while a member that has just started activates
// the version in its code.
//
// The problem: a sole member restarts with version 2, and its first calls have inputs for that
// version. Version 1 would run those calls, and `migrate` would then convert their results again.
//
// Other members must not wait so: their version needs the next member of a rolling upgrade, and
// that upgrade waits until they are ready. The exceptions are a new cluster, which has no earlier
// version that could serve, and a conversion (`conversions.ts`) once all members are upgraded.
//
// The gate is on the member, so it also holds the calls of workers and those over HTTP. Once it has
// opened for a machine, it stays open.
import { type CodePrints, isTransactionalIn, versionIn } from '../../../cluster/rules/index.ts';
import type { DefinedPart } from '../core/defined-part.ts';
import type { Conversions } from './conversions.ts';
import { NEVER, type SupervisionDeps } from './dependencies.ts';
import type { PeerVersions } from './peer-versions.ts';
import type { VersionStarts } from './version-starts.ts';
import type { VersionTrials } from './version-trials.ts';

export interface StartGateDeps extends SupervisionDeps {
  readonly isNewMember: () => boolean;
  readonly conversions: Pick<Conversions, 'isBlocked'>;
  readonly peers: PeerVersions;
  readonly starts: Pick<VersionStarts, 'hasTried'>;
  readonly trials: Pick<VersionTrials, 'failureOf'>;
}

const LOOK_MS = 50;
/** How long a new cluster waits to hear of a member's code. That member may not be running. */
const UNHEARD_MS = 500;
/** How long a new cluster waits in all, because only its leader learns that a trial has failed. */
const NEW_CLUSTER_MS = 5000;

export class StartGate {
  readonly #deps: StartGateDeps;
  /** The machines for which the gate has not opened for good. */
  readonly #undecided: Map<string, DefinedPart>;
  readonly #waits = new Map<string, { readonly opened: Promise<void>; open(): void }>();
  #caughtUpMs = NEVER;

  constructor(deps: StartGateDeps) {
    this.#deps = deps;
    this.#undecided = new Map(deps.machine.defined.map((part) => [part.name, part]));
  }

  get obstacle(): string | undefined {
    const part = [...this.#undecided.values()].find(({ name }) => this.holds(name));
    return part && `version ${part.supported[1]} of the machine '${part.name}' is starting`;
  }

  holds(machine: string): boolean {
    const part = this.#undecided.get(machine);
    if (part === undefined) return false;
    if (this.#isStarting(part)) return true;
    if (this.#caughtUpMs !== NEVER) this.#undecided.delete(machine);
    this.#waits.get(machine)?.open();
    this.#waits.delete(machine);
    return false;
  }

  /** Undefined if the machine's calls need not wait. */
  untilOpen(machine: string): Promise<void> | undefined {
    if (!this.#waits.has(machine) && this.holds(machine)) {
      let open: () => void = () => undefined;
      const opened = new Promise<void>((resolve) => {
        open = resolve;
      });
      this.#waits.set(machine, { opened, open });
      this.#deps.wake();
    }
    return this.#waits.get(machine)?.opened;
  }

  /** Returns when the next step is due. */
  step(isCaughtUp: boolean): number {
    const nowMs = this.#deps.clock.now();
    if (isCaughtUp) this.#caughtUpMs = Math.min(this.#caughtUpMs, nowMs);
    const held = [...this.#undecided.keys()].filter((name) => this.holds(name));
    return held.length === 0 ? NEVER : nowMs + LOOK_MS;
  }

  #isStarting(part: DefinedPart): boolean {
    const { conversions, isNewMember, node, peers, self, starts, trials } = this.#deps;
    const { name, supervised } = part;
    if (!part.waitsForStart || this.#isHeld(part)) return false;
    if (supervised?.isTransactional === false && conversions.isBlocked(name)) return false;
    if (trials.failureOf(name) !== undefined || starts.hasTried(name)) return false;
    const status = node.status();
    if (peers.members.length === 1 && status.voters.includes(self)) {
      return this.#canStartAlone(part);
    }
    const isFirst = supervised === undefined ? isNewMember() : !supervised.isTransactional;
    return isFirst && status.leader !== undefined && this.#mayAllHave(name);
  }

  /** True if this member itself does not agree to the start. A conversion needs newer keys. */
  #isHeld({ supervised, supported }: DefinedPart): boolean {
    const { hold, offered } = this.#deps.machine.release;
    if (hold.isOn && supervised?.isTransactional === false) return true;
    return versionIn(offered, supported) < supported[1];
  }

  /** False in the situations in which no trial begins. The member logs each of them elsewhere. */
  #canStartAlone({ supervised }: DefinedPart): boolean {
    if (this.#caughtUpMs === NEVER) return true;
    if (supervised?.may.answer === false) return false;
    return !this.#deps.node.metrics().health.reasons.includes('disk-low');
  }

  #mayAllHave(machine: string): boolean {
    const { clock, peers } = this.#deps;
    const waitedMs = clock.now() - this.#caughtUpMs;
    const version = this.#deps.machine.find(machine)?.version;
    const isTransactional = (code?: CodePrints) =>
      code && isTransactionalIn(code, version ?? code.version);
    const mayHave = (id: string) =>
      isTransactional(peers.codeOf(id, machine)) || (!peers.heard.has(id) && waitedMs < UNHEARD_MS);
    return waitedMs < NEW_CLUSTER_MS && peers.members.every(mayHave);
  }
}

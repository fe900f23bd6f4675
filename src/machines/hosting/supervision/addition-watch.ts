// This member's part in the additions of defined machines (`releases/additions`): it builds
// their indexes ahead, and reports what cannot be added. `due-timers.ts` proposes the call in which
// the leader logs them. For any machine, it also warns once of how `state` differs from the data.

import { inBackground } from '../../../host/index.ts';
import type { BlockedAddition } from '../../abilities/index.ts';
import type { Additions } from '../../index.ts';
import type { DefinedPart } from '../core/defined-part.ts';
import { NEVER, type SupervisionDeps } from './dependencies.ts';
import type { PeerVersions } from './peer-versions.ts';
import { RewriteWatch } from './rewrite-watch.ts';

const LOOK_MS = 250;
/** A member repeats this often that it is building. The others believe that for `BELIEVED_MS`. */
const ANNOUNCE_MS = 500;
const BELIEVED_MS = 2500;

export class AdditionWatch {
  readonly #deps: SupervisionDeps;
  readonly #peers: PeerVersions;
  readonly #rewrites: RewriteWatch;
  readonly #building = new Set<string>();
  readonly #compared = new Set<string>();
  readonly #blocked = new Map<string, readonly BlockedAddition[]>();

  constructor(deps: SupervisionDeps, peers: PeerVersions) {
    this.#deps = deps;
    this.#peers = peers;
    this.#rewrites = new RewriteWatch(deps);
  }

  /** The machines for which this member is building an index. */
  get building(): readonly string[] {
    return [...this.#building];
  }

  get blocked(): readonly BlockedAddition[] {
    return [...this.#blocked.values()].flat();
  }

  /** Returns when the next step is due. */
  step(): number {
    const { clock, machine } = this.#deps;
    const unfinished = machine.defined.filter((part) => !this.#tend(part));
    return unfinished.length === 0 ? NEVER : clock.now() + LOOK_MS;
  }

  /** Returns true if the machine needs no further look. */
  #tend(part: DefinedPart): boolean {
    const { additions, name, supervised } = part;
    if (supervised?.may.answer !== true) return true;
    if (!this.#compared.has(name) && !part.waitsForStart) {
      this.#compared.add(name);
      void supervised.betweenSteps(() => this.#warnOfShape(part));
    }
    if (additions === undefined) {
      this.#blocked.delete(name);
      // A busy machine may be loading another state.
      return !(supervised.isTransactional && supervised.isBusy);
    }
    additions.waitsForPeers = this.#isBuildingElsewhere(name);
    if (supervised.isBusy) return false;
    this.#rewrites.tend(part);
    if (!this.#building.has(name) && additions.isBuilding) void this.#build(part);
    if (additions.isDue) this.#deps.node.owner.askMachine();
    this.#report(part, additions);
    return additions.isComplete && !this.#blocked.get(name)?.length;
  }

  #isBuildingElsewhere(machine: string): boolean {
    return [...this.#peers.heard].some(
      ([id, { indexing }]) => indexing?.includes(machine) && this.#peers.silentMs(id) < BELIEVED_MS,
    );
  }

  /** A snapshot or a repair may replace the state between two slices. It never rejects. */
  async #build(part: DefinedPart): Promise<void> {
    const { clock, node, signal, wake } = this.#deps;
    let announceMs = Number.NEGATIVE_INFINITY;
    // Returns undefined to go on.
    const slice = () => {
      if (signal.aborted) return 'ended';
      if (clock.now() >= announceMs) {
        announceMs = clock.now() + ANNOUNCE_MS;
        this.#peers.announce();
      }
      if (part.supervised?.isBusy) return 'busy';
      return part.additions?.build() === false ? undefined : 'ended';
    };
    this.#building.add(part.name);
    try {
      while ((await inBackground(clock, slice)) === 'busy') {
        await part.supervised?.betweenSteps(() => undefined);
      }
    } catch (cause) {
      part.supervised?.suspend(cause, node.status().applied);
    }
    this.#building.delete(part.name);
    if (!signal.aborted) this.#peers.announce();
    wake();
  }

  #report({ name: machine, waitsForStart }: DefinedPart, additions: Additions): void {
    // A waiting version may be the remedy.
    const conflicts = waitsForStart ? [] : additions.conflicts();
    const obstacles = [...additions.obstacles(), ...conflicts];
    // Duplicates are counted again after their index has been added, and must not seem gone then.
    if (obstacles.length === 0 && additions.isBuilding) return;
    this.#blocked.set(
      machine,
      obstacles.map(({ reason, subject }) => ({ machine, reason, subject })),
    );
    for (const { message, reason, subject } of obstacles) {
      const text = `in the machine '${machine}', ${message}`;
      this.#deps.notices.tell('warn', `${reason} ${machine} ${subject}`, { machine }, text);
    }
  }

  #warnOfShape({ additions, name: machine }: DefinedPart): void {
    for (const text of additions?.warnings() ?? []) {
      this.#deps.logger.warn({ machine }, `in the machine '${machine}', ${text}`);
    }
  }
}

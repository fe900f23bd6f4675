// The operator's side of a machine that waits for a choice: its states are disputed, or none of
// them is proven (`../../rules/comparison.ts`).
import type { WaitOptions } from '../../../contracts/index.ts';
import { CoxswainError } from '../../../errors.ts';
import { invalidOption, nextTurn, Waits } from '../../../host/index.ts';
import type { DisputeDescription, DisputedSide, ServedDispute } from '../../../http/internal.ts';
import { differencesOf, type StateDifference } from '../../../machines/defined/index.ts';
import type { MachineChunk, RepairMachine } from '../core/commands.ts';
import type { SupervisedMachine } from '../core/supervised-machine.ts';
import type { Instance } from '../state/capture-state.ts';
import { ReceivedState } from '../state/received-state.ts';
import type { Comparisons, LatestVerdict } from '../supervision/comparisons.ts';
import type { SupervisionDeps } from '../supervision/dependencies.ts';

interface AwaitedState {
  readonly machine: string;
  readonly source: string;
  readonly chunks: Uint8Array[];
  /** The entry that has begun the transfer. */
  repair?: number;
  isWhole?: boolean;
}

const MAX_LISTED = 100;
const PLACES_PER_TURN = 5000;
const DEFAULT_MS = 60_000;

export class Disputes {
  readonly #deps: SupervisionDeps;
  readonly #comparisons: Comparisons;
  readonly #waits: Waits;
  /** The states that calls of `describe` wait for. */
  readonly #views = new Set<AwaitedState>();
  /** By machine: the last repair that has ended. */
  readonly #ended = new Map<string, { readonly index: number; readonly source: string }>();
  readonly #kept = new WeakSet<Error>();

  constructor(deps: SupervisionDeps, comparisons: Comparisons) {
    this.#deps = deps;
    this.#comparisons = comparisons;
    this.#waits = new Waits(deps.clock);
    const closed = new CoxswainError('ERR_CLOSED', 'the cluster was closed', {
      outcome: 'unknown',
    });
    deps.signal.addEventListener('abort', () => this.#waits.close(closed), { once: true });
  }

  /** Logs the dispute, and writes this member's state to its folder. */
  async announce(supervised: SupervisedMachine): Promise<void> {
    const { archive, notices } = this.#deps;
    const { name: machine } = supervised;
    const { dispute } = supervised.condition;
    if (dispute === undefined) return;
    notices.tell('error', `disputed ${machine}`, { machine }, dispute.message);
    if (this.#kept.has(dispute)) return;
    this.#kept.add(dispute);
    const chunks = (await supervised.capture('copy'))?.chunks;
    await (chunks && archive?.keepLostState(machine, chunks))?.then(
      (file) =>
        notices.once('warn', { machine }, `this member's state of '${machine}' is in ${file}`),
      (err) => notices.once('error', { err, machine }, `no file of '${machine}' could be written`),
    );
  }

  begin({ machine, source, viewer }: RepairMachine, index: number): void {
    if (viewer !== this.#deps.self || this.#deps.isHistory(index)) return;
    for (const view of this.#views) {
      if (view.machine === machine && view.source === source) view.repair ??= index;
    }
  }

  chunk({ bytes, isLast, part, repair }: MachineChunk): void {
    for (const view of this.#views) {
      if (view.repair !== repair || view.chunks.length !== part) continue;
      view.chunks.push(bytes);
      view.isWhole = isLast;
    }
    if (isLast) this.#waits.look();
  }

  /** A repair has ended, at this entry. */
  ended(machine: string, index: number, source: string): void {
    this.#ended.set(machine, { index, source });
    this.#waits.look();
  }

  of(machine: string): ServedDispute {
    return {
      describe: (wait) => this.#describe(machine, { timeoutMs: DEFAULT_MS, ...wait }),
      keep: (member, wait) => this.#keep(machine, member, { timeoutMs: DEFAULT_MS, ...wait }),
    };
  }

  async #describe(machine: string, wait: WaitOptions): Promise<DisputeDescription> {
    const { reports, verdict } = this.#openVerdict(machine);
    const sides: DisputedSide[] = [];
    let first: Instance | undefined;
    for (const members of verdict.sides) {
      const [source = ''] = members;
      const isAlone = verdict.sides.length === 1;
      const copy = isAlone ? undefined : await this.#fetch(machine, source, wait);
      const lastAnswers = members.flatMap((id) => reports.get(id)?.provenance?.answers ?? []);
      const lastResult = Math.max(0, ...lastAnswers.map(([, , index]) => index));
      sides.push({ members, lastResult, ...(await this.#compare(first ?? copy, copy)) });
      first ??= copy;
    }
    return { machine, sides };
  }

  async #keep(machine: string, source: string, wait: WaitOptions): Promise<void> {
    const { node } = this.#deps;
    const members = this.#openVerdict(machine).verdict.sides.flat();
    if (!members.includes(source)) throw invalidOption('keep', source, members.join(', '));
    const { learners, voters } = node.status();
    const targets = [...voters, ...learners].filter((id) => id !== source);
    const repair = { type: 'repair-machine', machine, source, targets, isChosen: true } as const;
    const { index } = await node.propose(repair, wait);
    const isDone = () => this.#comparisons.isOutdated(machine, index) || undefined;
    await this.#waits.until(isDone, () => `${source} has not sent its state`, wait);
    const ended = this.#ended.get(machine);
    if (ended === undefined || ended.index < index || ended.source === source) return;
    const message =
      `another choice has overtaken this one: the machine '${machine}' has the state of ` +
      `${ended.source}, and not that of ${source}`;
    throw new CoxswainError('ERR_CONDITION', message, { outcome: 'not-applied' });
  }

  /** Throws ERR_CONDITION unless the machine waits for a choice. */
  #openVerdict(machine: string): LatestVerdict {
    const latest = this.#comparisons.verdictOn(machine);
    const isDisputed = this.#deps.machine.find(machine)?.condition.dispute !== undefined;
    const isOpen = isDisputed || latest?.verdict.basis === 'unproven';
    if (latest !== undefined && isOpen && !this.#comparisons.isOutdated(machine, latest.index)) {
      return latest;
    }
    const message = `the machine '${machine}' does not wait for a choice between states`;
    throw new CoxswainError('ERR_CONDITION', message, { outcome: 'not-applied' });
  }

  async #fetch(machine: string, source: string, wait: WaitOptions): Promise<Instance | undefined> {
    const { clock, machine: cluster, node, self: viewer } = this.#deps;
    const view: AwaitedState = { machine, source, chunks: [] };
    const repair: RepairMachine = { type: 'repair-machine', machine, source, targets: [], viewer };
    this.#views.add(view);
    try {
      const { index, term } = await node.propose(repair, wait);
      const why = () => `${source} has not sent its state`;
      const chunks = await this.#waits.until(
        () => (view.isWhole ? view.chunks : undefined),
        why,
        wait,
      );
      const copy = cluster.definedPart(machine)?.createCopy();
      const meta = { index, term, timeMs: 0, machineVersion: cluster.find(machine)?.version ?? 1 };
      if (copy !== undefined) await ReceivedState.load(copy, chunks, meta, clock);
      return copy;
    } finally {
      this.#views.delete(view);
    }
  }

  async #compare(
    first: Instance | undefined,
    copy: Instance | undefined,
  ): Promise<Pick<DisputedSide, 'count' | 'differences'>> {
    const differences: StateDifference[] = [];
    let count = 0;
    let places = 0;
    for (const difference of first === copy ? [] : differencesOf(first?.state, copy?.state)) {
      if (difference !== undefined && ++count <= MAX_LISTED) differences.push(difference);
      if (++places % PLACES_PER_TURN !== 0) continue;
      await nextTurn(this.#deps.clock);
    }
    return { count, differences };
  }
}

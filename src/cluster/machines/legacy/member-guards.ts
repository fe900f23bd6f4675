// Puts the guards of one member together. `rerun-guards.ts` says what each of them is for.
import type { ApplyContext } from '../../../contracts/index.ts';
import { CoxswainError } from '../../../errors.ts';
import type { ServedDispute } from '../../../http/internal.ts';
import type { KeptAnswer } from '../../../machines/abilities/index.ts';
import type { NodeStatus } from '../../../node/index.ts';
import { callLabel, isStandInFor, type MachineReport } from '../../rules/index.ts';
import type { CustomCall, SupervisionCommand } from '../core/commands.ts';
import type { SupervisedMachine } from '../core/supervised-machine.ts';
import type { LocalReport, MachineChecks } from '../supervision/checks.ts';
import type { Comparisons } from '../supervision/comparisons.ts';
import { NEVER, type SupervisionDeps } from '../supervision/dependencies.ts';
import type { PeerVersions } from '../supervision/peer-versions.ts';
import type { Repairs } from '../supervision/repairs.ts';
import type { VersionTrials } from '../supervision/version-trials.ts';
import type { CodeHistory } from './code-history.ts';
import { Disputes } from './disputes.ts';
import { EarlySnapshots } from './early-snapshots.ts';
import { countAsAnswer, hasWrongResults, withholdKeptResults } from './kept-results.ts';
import { compareBeforeClosing } from './last-comparison.ts';
import { routeOfStandIn } from './logged-reads.ts';
import { OutcomeComparisons } from './outcome-comparisons.ts';
import type { CallKind } from './outcomes.ts';
import { PeerCode } from './peer-code.ts';
import { ReplacedStates } from './replaced-states.ts';
import type { JudgedRound, MachineRound, RerunGuards } from './rerun-guards.ts';
import { StandIns } from './stand-ins.ts';
import { updateProvenance } from './verdict-provenance.ts';

export interface MemberGuardsDeps extends SupervisionDeps {
  readonly checks: MachineChecks;
  readonly comparisons: Comparisons;
  readonly peers: PeerVersions;
  readonly repairs: Repairs;
  readonly trials: VersionTrials;
  /** By machine: how this code differs from that which has run on this store before. */
  readonly history: ReadonlyMap<string, CodeHistory>;
}

export class MemberGuards implements RerunGuards {
  readonly #deps: MemberGuardsDeps;
  readonly #code: PeerCode;
  readonly #disputes: Disputes;
  readonly #outcomes: OutcomeComparisons;
  readonly #replaced: ReplacedStates;
  readonly #snapshots: EarlySnapshots;
  readonly #standIns: StandIns;
  /** The machines whose calls this member no longer logs, because it is closing. */
  readonly #closing = new Set<string>();
  /** The last term in which this member has led, in this process or in the log that it replays. */
  #ledTerm = 0;
  #isCaughtUp = false;
  #isClosing = false;

  constructor(deps: MemberGuardsDeps) {
    const { checks, comparisons, handWritten, machine, peers, trials } = deps;
    this.#deps = deps;
    this.#code = new PeerCode(deps, peers);
    this.#disputes = new Disputes(deps, comparisons);
    this.#snapshots = new EarlySnapshots(deps);
    this.#outcomes = new OutcomeComparisons(deps, {
      suspect: (name) => checks.hurry(name),
      replayed: (name, how) => this.#snapshots.replayed(name, how),
    });
    this.#replaced = new ReplacedStates(deps, this.#code);
    this.#standIns = new StandIns(deps, peers, trials);
    for (const part of handWritten) part.onChange = (index) => this.#snapshots.commanded(index);
    if (machine.code.some(([, code]) => isStandInFor(code, 1))) {
      machine.readHooks.route = routeOfStandIn(deps, (each) => this.#standIns.mustAsk(each));
    }
  }

  get snapshotHold(): CoxswainError | undefined {
    return this.#snapshots.hold;
  }

  get isCodeUneven(): boolean {
    return this.#code.isUneven;
  }

  caughtUp(): void {
    this.#isCaughtUp = true;
    this.#standIns.isServing = !this.#isClosing;
  }

  elected(term: number): void {
    this.#ledTerm = term;
  }

  step(status: NodeStatus): number {
    return Math.min(this.#standIns.step(status), this.#isCaughtUp ? this.#snapshots.step() : NEVER);
  }

  async prepareHandover(): Promise<string | undefined> {
    const { machine, node, peers } = this.#deps;
    const compares = node.status().role === 'leader';
    const mixed = machine.inForce.filter((each) => compares && this.#code.runOtherCode(each));
    const deps = { ...this.#deps, outcomes: this.#outcomes };
    this.#isClosing = true;
    for (const { name } of mixed) this.#closing.add(name);
    await Promise.all(mixed.map((supervised) => compareBeforeClosing(deps, supervised)));
    this.#standIns.isServing = false;
    peers.announce();
    return this.#standIns.successor();
  }

  close(): Promise<void> {
    return this.#snapshots.close();
  }

  called(supervised: SupervisedMachine, kind: CallKind, name: string, index: number): void {
    const { history, isHistory } = this.#deps;
    if (supervised.record === undefined) return;
    this.#snapshots.commanded(index);
    if (!isHistory(index)) return;
    const label = callLabel(kind, name);
    if (history.get(supervised.name)?.edited.includes(label) !== true) return;
    this.#snapshots.replayed(supervised.name, `has run the edited ${label} at entry ${index}`);
  }

  applied(command: SupervisionCommand, { index, term }: ApplyContext): void {
    const { isHistory, self } = this.#deps;
    if (command.type === 'repair-machine') this.#disputes.begin(command, index);
    else if (command.type === 'machine-chunk') this.#disputes.chunk(command);
    else if (command.type === 'check-machines' && command.leader === self && isHistory(index)) {
      this.#ledTerm = Math.max(this.#ledTerm, term);
    }
  }

  repaired(machine: string, index: number, source: string): void {
    this.#snapshots.commanded(index);
    this.#disputes.ended(machine, index, source);
  }

  restoring(): Promise<void> {
    return this.#replaced.keep();
  }

  changed(how: 'raised' | 'restored', index: number): void {
    this.#replaced.report();
    if (how === 'raised') this.#snapshots.commanded(index);
  }

  recalled(kept: KeptAnswer, loggedTerm?: number): void {
    countAsAnswer(this.#deps, kept, loggedTerm, (name, term) => this.answersIn(name, term));
  }

  reportedBefore(local: readonly LocalReport[], past: readonly MachineReport[]): void {
    void this.#outcomes.compareWithPast(local, past);
  }

  reported(
    supervised: SupervisedMachine,
    round: MachineRound,
    member: string,
    judge: () => void,
  ): void {
    const hadDiffered = hasWrongResults(supervised);
    this.#outcomes.compare(supervised, round, member);
    judge();
    if (hadDiffered || !hasWrongResults(supervised) || supervised.record === undefined) return;
    withholdKeptResults(this.#deps.node, supervised);
  }

  judged(supervised: SupervisedMachine, round: JudgedRound): void {
    updateProvenance(supervised, this.#deps.self, round);
  }

  disputed(supervised: SupervisedMachine): void {
    this.#deps.wake();
    void this.#disputes.announce(supervised);
  }

  agreed(machine: string): void {
    this.#outcomes.agreed(machine);
  }

  culpritOf(machine: string): string | undefined {
    return this.#outcomes.culpritOf(machine);
  }

  /** Only a replay with the same code reaches the state from which an earlier process answered. */
  answersIn(machine: string, term: number): boolean {
    return term === this.#ledTerm && term > (this.#deps.history.get(machine)?.otherCodeUpTo ?? 0);
  }

  refusalOf(supervised: SupervisedMachine, call: CustomCall): CoxswainError | undefined {
    if (supervised.record === undefined) return undefined;
    if (this.#closing.has(call.machine)) {
      const details = { outcome: 'not-applied', retryable: true } as const;
      return new CoxswainError('ERR_NOT_LEADER', 'the leader is closing, and steps down', details);
    }
    const { isStandIn } = supervised.condition;
    const refusal = isStandIn ? this.#standIns.refusalOf(supervised) : undefined;
    return refusal ?? this.#code.refusalOf(call);
  }

  defersTicks(): boolean {
    return this.#closing.size > 0 || this.#deps.machine.inForce.some(this.#standIns.defersTicks);
  }

  served(): readonly string[] {
    return this.#standIns.served();
  }

  betterLeader(status: NodeStatus): string | undefined {
    return this.#standIns.betterLeader(status);
  }

  disputeOf(machine: string): ServedDispute {
    return this.#disputes.of(machine);
  }
}

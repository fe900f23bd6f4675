// Sends the state of one machine to the members that need it, in chunks through the log.
//
// Commands go on meanwhile. The source sends the state that it has at the entry that begins the
// repair. A target keeps the commands since that entry, and repeats them on the state it receives.
// A target that restarts finds all of that in its log again.
import type { ApplyContext } from '../../../contracts/index.ts';
import type { MachineChunk, RepairMachine } from '../core/commands.ts';
import type { SupervisedMachine } from '../core/supervised-machine.ts';
import type { CapturedState } from '../state/capture-state.ts';
import { ReceivedState } from '../state/received-state.ts';
import { NEVER, PAUSE_FACTOR, type SupervisionDeps } from './dependencies.ts';
import { type StatePiece, sendState } from './send-state.ts';

export interface RepairDeps extends SupervisionDeps {
  readonly chunkBytes: number;
  /** False until this member has applied what the cluster had committed at its start. */
  readonly isCaughtUp: () => boolean;
  /** The last chunk of a repair was applied, at this entry. */
  readonly ended: (machine: string, index: number, source: string) => void;
}

interface StateTransfer {
  readonly index: number;
  readonly repair: RepairMachine;
  /** Undefined unless this member is a target. */
  readonly received: ReceivedState | undefined;
  /** The unfinished repairs right before this one: a count. */
  readonly restarts: number;
  chunks: number;
  /** How long it has taken so far, without outages. */
  workMs: number;
  heardMs: number;
}

/** The least time between two repairs of one machine. */
const REPAIR_MS = 1000;
/** A source that logs no chunk for this long is taken for gone. */
const SILENT_MS = 30_000;
/** A longer wait for a chunk was an outage, which must not put off the next repair. */
const CHUNK_MS = 100;

export class Repairs {
  readonly #deps: RepairDeps;
  readonly #transfers = new Map<string, StateTransfer>();
  /** By machine: the members to which this one should send its state. */
  readonly #wanted = new Map<string, readonly string[]>();
  readonly #notBeforeMs = new Map<string, number>();
  /** The machines whose state this process is sending. */
  readonly #sending = new Set<string>();

  constructor(deps: RepairDeps) {
    this.#deps = deps;
  }

  want(machine: string, targets: readonly string[]): void {
    this.#wanted.set(machine, targets);
  }

  /** The next repair of this machine waits for no pause. */
  hurry(machine: string): void {
    if (this.#notBeforeMs.delete(machine)) this.#deps.wake();
  }

  /** A snapshot has replaced all machines. */
  clear(): void {
    this.#transfers.clear();
    this.#wanted.clear();
  }

  /** A new version has replaced the state of this machine on every member. */
  forget(machine: string): void {
    this.#transfers.delete(machine);
    this.#wanted.delete(machine);
  }

  /** Begins the repairs that are due. Returns when the next step is. */
  step(): number {
    const { clock, machine, node, self: source, signal } = this.#deps;
    const nowMs = clock.now();
    let nextMs = NEVER;
    for (const [name, { heardMs }] of this.#transfers) {
      if (nowMs < heardMs + SILENT_MS) nextMs = Math.min(nextMs, heardMs + SILENT_MS);
      else this.#abandon(name);
    }
    for (const [name, targets] of this.#wanted) {
      const dueMs = this.#notBeforeMs.get(name) ?? nowMs;
      if (dueMs > nowMs) nextMs = Math.min(nextMs, dueMs);
      else this.#wanted.delete(name);
      // Each comparison may name another source, whose repair would end the one that is under way.
      const isBusy = this.#sending.has(name) || this.isUnderWay(name);
      if (dueMs > nowMs || isBusy || machine.find(name)?.may.answer !== true) continue;
      this.#notBeforeMs.set(name, nowMs + REPAIR_MS);
      // If this fails, the next comparison asks for it again.
      node
        .propose({ type: 'repair-machine', machine: name, source, targets }, { signal })
        .catch(() => undefined);
    }
    return nextMs;
  }

  /**
   * True while chunks of this machine keep arriving. Each repair that is begun again gets twice as
   * long for a chunk, so that a slow source finishes in the end.
   */
  isUnderWay(machine: string): boolean {
    const transfer = this.#transfers.get(machine);
    const supervised = this.#deps.machine.find(machine);
    if (transfer === undefined || this.#deps.isHistory(transfer.index)) return false;
    const firstMs = 2 * (REPAIR_MS + (supervised?.measured?.tookMs ?? 0));
    return this.#deps.clock.now() < transfer.heardMs + firstMs * 2 ** transfer.restarts;
  }

  begin(repair: RepairMachine, { index }: ApplyContext): void {
    const { clock, isCaughtUp, isHistory, machine, self, wake } = this.#deps;
    const { isChosen, machine: name, source, targets, viewer } = repair;
    const supervised = machine.find(name);
    if (supervised === undefined) return;
    // A member with a new disk finds the repairs of its predecessor in the log, without that state.
    const isSource = source === self && isCaughtUp() && !isHistory(index);
    // A state that an operator has only looked at replaces none.
    if (viewer !== undefined) return;
    const restarts = (this.#transfers.get(name)?.restarts ?? -1) + 1;
    this.#abandon(name);
    // A replay may give the chosen member another state than the one that it has sent.
    const isTarget = targets.includes(self) || (isChosen === true && source === self);
    const received = isTarget ? new ReceivedState(supervised.machine, clock) : undefined;
    const nowMs = clock.now();
    this.#transfers.set(name, {
      index,
      repair,
      received,
      restarts,
      chunks: 0,
      workMs: 0,
      heardMs: nowMs,
    });
    if (received !== undefined) supervised.expectState();
    if (isSource) {
      const isCurrent = () => this.#transfers.get(name)?.index === index;
      this.#sending.add(name);
      void this.#send(name, index, supervised.capture('copy'), isCurrent).then(() =>
        this.#sending.delete(name),
      );
    }
    wake();
  }

  chunk(chunk: MachineChunk, context: ApplyContext): void {
    const { clock, ended, isHistory, machine } = this.#deps;
    const { bytes, isLast, machine: name, part, repair } = chunk;
    const transfer = this.#transfers.get(name);
    const supervised = machine.find(name);
    if (supervised === undefined || transfer?.index !== repair || transfer.chunks !== part) return;
    const mostMs = CHUNK_MS + (part === 0 ? (supervised.measured?.tookMs ?? 0) : 0);
    transfer.workMs += Math.min(clock.now() - transfer.heardMs, mostMs);
    transfer.chunks++;
    transfer.heardMs = clock.now();
    transfer.received?.add(bytes);
    if (!isLast) return;
    const { source } = transfer.repair;
    this.#transfers.delete(name);
    this.#wanted.delete(name);
    const pauseMs = Math.max(REPAIR_MS, PAUSE_FACTOR * transfer.workMs);
    if (!isHistory(repair)) this.#notBeforeMs.set(name, transfer.heardMs + pauseMs);
    if (transfer.received) void this.#replace(supervised, transfer.received, source, context);
    ended(name, context.index, source);
  }

  #abandon(name: string): void {
    if (this.#transfers.get(name)?.received) this.#deps.machine.find(name)?.stopExpecting();
    this.#transfers.delete(name);
  }

  async #send(
    machine: string,
    repair: number,
    capture: ReturnType<SupervisedMachine['capture']>,
    isCurrent: () => boolean,
  ): Promise<void> {
    const { notices, signal } = this.#deps;
    try {
      const captured = await capture;
      if (captured === undefined || captured.fault !== undefined) return;
      const { chunks } = captured;
      const entryOf = (piece: StatePiece): MachineChunk => ({
        type: 'machine-chunk',
        machine,
        repair,
        ...piece,
      });
      await sendState(this.#deps, chunks, entryOf, isCurrent);
    } catch (err) {
      const message = `the state of the machine '${machine}' could not be sent`;
      if (!signal.aborted) notices.tell('error', message, { err, machine }, message);
    }
  }

  async #replace(
    supervised: SupervisedMachine,
    received: ReceivedState,
    source: string,
    context: ApplyContext,
  ): Promise<void> {
    const { archive, notices, wake } = this.#deps;
    const { name: machine } = supervised;
    const isHistory = this.#deps.isHistory(context.index);
    let kept: Promise<string> | undefined;
    const keep = ({ chunks }: CapturedState) => {
      if (!isHistory) kept = archive?.keepLostState(machine, chunks);
      kept?.catch(() => undefined);
    };
    await supervised.replace(received, context, keep);
    wake();
    if (isHistory) return;
    const where = await kept?.then(
      (file) => `. The state that it had is in ${file}`,
      (error: Error) => `. The state that it had could not be kept: ${error.message}`,
    );
    const message = `the machine '${machine}' has taken the state of ${source}`;
    notices.tell('warn', `repaired ${machine}`, { machine }, message + (where ?? ''));
  }
}

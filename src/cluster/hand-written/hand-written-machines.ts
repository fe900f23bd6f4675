// The machines of one member that are written by hand, as one part of `ClusterMachine`.
//
// Each is created once, when the member opens, and gets nothing but the `member…` hooks until it is
// in force. Unlike defined machines they are not supervised one by one: their digests are part of
// the node's, and the node repairs a member that differs from a whole snapshot.

import type { ApplyContext, Committed, Quota, StartedMemberInfo } from '../../contracts/index.ts';
import { isThenable } from '../../host/index.ts';
import type { AnyMachine } from '../../machines/combined/index.ts';
import type { MachinePart } from '../machines/cluster-snapshot.ts';
import type { ClusterCommand, CustomCall, MachineVersions } from '../machines/commands.ts';
import { endUnused } from './create-machines.ts';
import { type Eventually, HandWrittenMachine, isProposal } from './hand-written-machine.ts';

type Entry = Committed<ClusterCommand>;

export class HandWrittenMachines {
  /** Sorted by name, so that every member calls them in the same order. */
  readonly all: readonly HandWrittenMachine[];
  readonly supported: MachineVersions;
  inForce: readonly HandWrittenMachine[] = [];
  /** Is called with the entry of each command or tick for one of these machines. */
  onChange: (index: number) => void = () => undefined;
  #hasStarted = false;

  constructor(machines: ReadonlyMap<string, AnyMachine> = new Map()) {
    const all = [...machines].map(([name, machine]) => new HandWrittenMachine(name, machine));
    this.all = all.sort((one, other) => (one.name < other.name ? -1 : 1));
    this.supported = all.map(({ machine, name, supported }) => {
      return [name, supported, { hasDigest: machine.digest !== undefined }];
    });
  }

  get versions(): MachineVersions {
    return this.inForce.map(({ isCompared, name, version }) => {
      return [name, version, { hasDigest: isCompared }];
    });
  }

  /** The length of their last snapshots. */
  get bytes(): number {
    return this.inForce.reduce((sum, { bytes }) => sum + bytes, 0);
  }

  /**
   * False while this member's digest cannot equal that of the others. Newer code may represent the
   * same state in another way, and code without `digest` cannot describe it at all.
   */
  get isComparable(): boolean {
    return this.inForce.every(({ isCompared, machine, supported, version }) => {
      return !isCompared || (supported === version && machine.digest !== undefined);
    });
  }

  find(name: string): HandWrittenMachine | undefined {
    return this.inForce.find((each) => each.name === name);
  }

  /** The caller has checked that this code supports the versions. None is lowered. */
  raise(versions: MachineVersions): void {
    for (const [name, version, handWritten] of versions) {
      const machine = handWritten && this.all.find((each) => each.name === name);
      if (machine === undefined) continue;
      machine.version = Math.max(machine.version, version);
      machine.isCompared = handWritten?.hasDigest === true;
    }
    this.inForce = this.all.filter(({ version }) => version > 0);
  }

  /** Takes the versions of a snapshot. */
  replace(versions: MachineVersions): void {
    for (const machine of this.all) machine.version = 0;
    this.raise(versions);
  }

  /**
   * Applies the commands of a batch in order. Those that follow each other for a machine with
   * `applyBatch` go to it together, and all others go to `apply`.
   */
  applyBatch(
    entries: readonly Entry[],
    apply: (entry: Entry) => unknown,
    results: unknown[] = [],
  ): Eventually<readonly unknown[]> {
    while (results.length < entries.length) {
      const next = this.#applyNext(entries, results.length, apply);
      if (isThenable(next)) return this.#finishBatch(entries, apply, results, next);
      for (const result of next) results.push(result);
    }
    return results;
  }

  nextDeadlineMs(first: number | undefined): number | undefined {
    let earliest = first;
    for (const machine of this.inForce) {
      const ms = machine.nextDeadlineMs();
      if (ms !== undefined && (earliest === undefined || ms < earliest)) earliest = ms;
    }
    return earliest;
  }

  tick(context: ApplyContext, from: number = 0): Eventually<void> {
    for (const [at, each] of this.inForce.entries()) {
      if (at < from || each.machine.tick === undefined) continue;
      this.onChange(context.index);
      const ticked = each.tick(context);
      if (isThenable(ticked)) return ticked.then(() => this.tick(context, at + 1));
    }
    return undefined;
  }

  ownCommand(members: number): CustomCall | undefined {
    for (const each of this.inForce) {
      const call = each.ownCommand(members);
      if (call !== undefined) return { type: 'machine', machine: each.name, call };
    }
    return undefined;
  }

  quotas(): readonly Quota[] {
    return this.inForce.flatMap((each) => each.quotas());
  }

  /** Appends the digests of the machines that are compared. */
  digest(others: string): Eventually<string> {
    const compared = this.inForce.filter(({ isCompared }) => isCompared);
    if (compared.length === 0) return others;
    const digests = inTurn(compared, (each) => each.digest());
    return digests.then((texts) => `${others}, ${JSON.stringify(texts)}`);
  }

  capture(since: number | undefined): Promise<readonly MachinePart[]> {
    return inTurn(this.inForce, (each) => each.capture(since));
  }

  memberStarted(member: StartedMemberInfo | undefined): void {
    this.#hasStarted = true;
    for (const each of this.all) each.started(member);
  }

  /** A machine that throws keeps no other from cleaning up. */
  memberClosing(): Promise<void>[] {
    const closing = this.all.filter(({ machine }) => machine.memberClosing !== undefined);
    return closing.map(async (each) => each.closing());
  }

  /** Tells every machine, and then throws the first error. */
  memberEnded(fault: Error | undefined): void {
    const errors: unknown[] = [];
    for (const each of this.all) {
      try {
        if (this.#hasStarted) each.ended(fault);
        else endUnused(each.machine);
      } catch (error) {
        errors.push(error);
      }
    }
    if (errors.length > 0) throw errors[0];
  }

  async #finishBatch(
    entries: readonly Entry[],
    apply: (entry: Entry) => unknown,
    results: unknown[],
    pending: PromiseLike<readonly unknown[]>,
  ): Promise<readonly unknown[]> {
    for (const result of await pending) results.push(result);
    return this.applyBatch(entries, apply, results);
  }

  #applyNext(
    entries: readonly Entry[],
    from: number,
    apply: (entry: Entry) => unknown,
  ): Eventually<readonly unknown[]> {
    const first = entries[from] as Entry;
    const machine = this.#batcherOf(first);
    if (machine === undefined) {
      const result = apply(first);
      return isThenable(result) ? result.then((value) => [value]) : [result];
    }
    let until = from + 1;
    while (until < entries.length && this.#batcherOf(entries[until] as Entry) === machine) until++;
    const calls = entries.slice(from, until).map(({ command, context }) => {
      this.onChange(context.index);
      return { command: (command as CustomCall).call, context };
    });
    return machine.applyBatch(calls);
  }

  #batcherOf({ command }: Entry): HandWrittenMachine | undefined {
    if (command?.type !== 'machine' || !isProposal(command.call)) return undefined;
    const found = this.find(command.machine);
    return found?.machine.applyBatch === undefined ? undefined : found;
  }
}

async function inTurn<T>(
  machines: readonly HandWrittenMachine[],
  ask: (machine: HandWrittenMachine) => Eventually<T>,
): Promise<T[]> {
  const answers: T[] = [];
  for (const machine of machines) answers.push(await ask(machine));
  return answers;
}

// What the guards record about the steps of one machine whose commands every member runs: their
// outcomes, and which code has run them. Other machines have no such record.

import { type CodePrints, isStandInFor } from '../../rules/index.ts';
import type { MachineContext } from '../core/machine-context.ts';
import { Outcomes } from './outcomes.ts';
import { type ProofListener, ProvenanceRecord } from './provenance-record.ts';

export class StepRecord {
  readonly outcomes: Outcomes;
  readonly provenance: ProvenanceRecord;
  readonly #code: CodePrints | undefined;
  /** The last answer of `isStandInFor`, which each command needs. */
  #standsIn = { version: 0, isStandIn: false };

  /** `from` is the entry that activates the machine, or 0 if it will be restored. */
  constructor(code: CodePrints | undefined, from: number, changed: ProofListener) {
    this.outcomes = new Outcomes(from);
    this.provenance = new ProvenanceRecord(code, changed);
    this.#code = code;
  }

  ranCode(context: MachineContext): void {
    this.provenance.stepped(context, this.isStandInFor(context.machineVersion));
  }

  isStandInFor(version: number): boolean {
    if (version !== this.#standsIn.version) {
      const code = this.#code;
      this.#standsIn = { version, isStandIn: code !== undefined && isStandInFor(code, version) };
    }
    return this.#standsIn.isStandIn;
  }
}

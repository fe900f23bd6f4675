// Keeps the provenance of one machine's state up to date (`../../rules/provenance.ts`). A command
// only sets a few numbers, which are folded in when somebody reads it.
import { createHash } from 'node:crypto';
import {
  type CodePrints,
  FIRST_PROVENANCE,
  MAX_MARKS,
  migrationTo,
  type Provenance,
  textOf,
  withAnswers,
  withSteps,
  withThrows,
} from '../../rules/index.ts';
import type { MachineContext } from '../core/machine-context.ts';

/**
 * The code is unknown if the host has wrapped the machine. The migration counts, because members
 * have different ones while it is being corrected, and their states then split as for two codes.
 */
function codeIdOf(code: CodePrints | undefined, version: number): string {
  if (code === undefined) return '';
  const text = textOf(code, version) + migrationTo(code, version);
  return createHash('sha256').update(text).digest('hex').slice(0, 12);
}

/** Is told whenever these two facts about the state may have changed. */
export type ProofListener = (isProven: boolean, differedIn: number) => void;

export class ProvenanceRecord {
  readonly #changed: ProofListener;
  readonly #code: CodePrints | undefined;
  #folded: Provenance = FIRST_PROVENANCE;
  /** What is not folded in yet. All of it has happened in one version. */
  #version = 0;
  #stepIndex = 0;
  #standInIndex = 0;
  #answerTerm = 0;
  #answerIndex = 0;
  #threwAt: number[] = [];

  constructor(code: CodePrints | undefined, changed: ProofListener) {
    this.#changed = changed;
    this.#code = code;
  }

  /** True if results were given from this state by another code than that of this process. */
  hasAnswersOfOtherCode(version: number): boolean {
    const { answers } = this.read();
    return answers.some(([, code]) => code !== codeIdOf(this.#code, version));
  }

  stepped({ index, machineVersion }: MachineContext, isStandIn: boolean): void {
    if (machineVersion !== this.#version) {
      this.#fold();
      this.#version = machineVersion;
    }
    this.#stepIndex = index;
    if (!isStandIn) return;
    if (this.#standInIndex === 0) this.#changed(false, this.#folded.differedIn);
    this.#standInIndex = index;
  }

  /** Call it after `stepped`. */
  answered({ index, term }: MachineContext): void {
    if (term !== this.#answerTerm && this.#answerIndex !== 0) this.#fold();
    this.#answerTerm = term;
    this.#answerIndex = index;
  }

  /** The result of the entry `index` is given later, in `term`. */
  recalled(term: number, index: number): void {
    const { answers, codes } = this.read();
    const isCompared = codes.every(([, last]) => last < index);
    if (isCompared || answers.some(([, , last]) => last >= index)) return;
    this.update((before) =>
      withAnswers(before, [[term, codeIdOf(this.#code, this.#version), index]]),
    );
  }

  /** Call it after `stepped`. */
  threw({ index }: MachineContext): void {
    if (this.#threwAt.push(index) >= MAX_MARKS) this.#fold();
  }

  read(): Provenance {
    this.#fold();
    return this.#folded;
  }

  update(change: (before: Provenance) => Provenance): void {
    this.#folded = change(this.read());
    this.#changed(this.#folded.unprovenAt === 0, this.#folded.differedIn);
  }

  #fold(): void {
    if (this.#stepIndex === 0 && this.#answerIndex === 0) return;
    const code = codeIdOf(this.#code, this.#version);
    let next = this.#folded;
    if (this.#stepIndex !== 0) next = withSteps(next, code, this.#stepIndex);
    if (this.#threwAt.length > 0) next = withThrows(next, this.#threwAt.splice(0));
    if (this.#answerIndex !== 0)
      next = withAnswers(next, [[this.#answerTerm, code, this.#answerIndex]]);
    this.#folded = this.#standInIndex === 0 ? next : { ...next, unprovenAt: this.#standInIndex };
    this.#stepIndex = 0;
    this.#standInIndex = 0;
    this.#answerIndex = 0;
  }
}

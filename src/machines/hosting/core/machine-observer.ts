// What a `SupervisedMachine`, here `M`, tells and asks the one who watches over it.
import type { ApplyContext } from '../../../contracts/index.ts';
import type { CoxswainError } from '../../../errors.ts';
import type { FiredStep } from './index-builds.ts';

export type CallKind = 'command' | 'timer' | 'message';

/** The methods are called while the node applies an entry, so they must not call the node. */
export interface MachineObserver<M> {
  /** A command or a query is about to run, or a function without a caller has run. */
  called(supervised: M, kind: CallKind | 'query', name: string, index: number): void;
  /** False for an entry from before this process, whose calls are neither counted nor logged. */
  isNews(entry: ApplyContext): boolean;
  /** A function without a caller has thrown. */
  stepFailed(supervised: M, step: FiredStep, index: number, error: unknown): void;
  threw(supervised: M, kind: 'command' | 'query', name: string, error: unknown): void;
  wasSlow(machine: string, kind: CallKind | 'query', name: string, tookMs: number): void;
  /** A step has made a mistake that throws nothing. Each `kind` is logged once. */
  warned(supervised: M, kind: string, message: string): void;
  /** A machine has gained the field or index with this title. */
  added(machine: string, title: string, entry: ApplyContext): void;
  suspended(supervised: M, error: CoxswainError): void;
  /** The error for the calls of a suspended machine, if no other member can repair it. */
  failureOf(supervised: M): CoxswainError | undefined;
  /** A timer of a transactional machine is due, or the start of a version has made progress. */
  wake(): void;
  /** Its state was encoded, and `measured` is new. */
  measured(supervised: M): void;
  /** The end of a message that says which members lack a version; or the empty string. */
  whoLacks(machine: string, version: number): string;
}

// The indexes that the steps of one machine add to a `LargeMap`. They are refused until every
// member can read them, and large ones are built in slices after their step.
import { CoxswainError } from '../../../errors.ts';
import { KV_SINCE } from '../../../kv/internal.ts';
import {
  type FiredKind,
  hasNestedField,
  type IndexBuild,
  type IndexScope,
  type StepRule,
  storesIn,
  withIndexScope,
} from '../../index.ts';

/** A timer, or a function at the end of a message. */
export interface FiredStep {
  readonly kind: FiredKind;
  readonly name: string;
}

/** A unique index has met a duplicate, and was dropped. */
export interface BuildFailure {
  readonly error: CoxswainError;
  /** What has added it, unless that was the command or the migration. */
  readonly step: FiredStep | undefined;
}

const NEEDS_UPGRADE: string =
  `needs version ${KV_SINCE.indexes} of the keys, which comes into force once every member runs ` +
  'a release of coxswain that has indexes and the outbox';

export class IndexBuilds implements IndexScope {
  readonly #pending: { readonly build: IndexBuild; step: FiredStep | undefined }[] = [];
  readonly warn: IndexScope['warn'];
  #keysVersion = 0;

  constructor(warn: IndexScope['warn'] = () => undefined) {
    this.warn = warn;
  }

  get isPending(): boolean {
    return this.#pending.length > 0;
  }

  /** `keysVersion` is the version of the keys at the entry of this step. */
  run<C, R>(keysVersion: number, step: (context: C) => R, context: C): R {
    return withIndexScope(this.at(keysVersion), step, context);
  }

  /** Follows the rules of this version of the keys from now on. */
  at(keysVersion: number): this {
    this.#keysVersion = keysVersion;
    return this;
  }

  supports(rule: StepRule): boolean {
    return this.#keysVersion >= KV_SINCE[rule];
  }

  accepts(rule: StepRule): boolean {
    return this.supports(rule);
  }

  admit(what: string): void {
    if (this.#keysVersion >= KV_SINCE.indexes) return;
    const details = { outcome: 'not-applied', retryable: true } as const;
    throw new CoxswainError('ERR_VERSION_UNSUPPORTED', `${what} ${NEEDS_UPGRADE}`, details);
  }

  defer(build: IndexBuild): void {
    this.#pending.push({ build, step: undefined });
  }

  /** Timers fire before the command of their entry, so this one has added all that have no name. */
  fired(kind: FiredKind, name: string): void {
    for (const pending of this.#pending) pending.step ??= { kind, name };
  }

  /** The step has failed, and its state will be replaced. */
  cancel(): void {
    this.#pending.length = 0;
  }

  /** Rejects only with an error that other members need not have, such as a lack of memory. */
  async finish(nextTurn: () => Promise<void>): Promise<readonly BuildFailure[]> {
    const failures: BuildFailure[] = [];
    for (const { build, step } of this.#pending.splice(0)) {
      try {
        do await nextTurn();
        while (!withIndexScope(this, build, undefined));
      } catch (error) {
        if (!(error instanceof CoxswainError)) throw error;
        failures.push({ error, step });
      }
    }
    return failures;
  }
}

/**
 * Lets `begin` create the first state of a machine. It gets no index that some member cannot read:
 * it is then the state that an earlier release creates, and `migrate` adds the other indexes.
 */
export function beginState(keysVersion: number, begin: () => unknown): void {
  const state = withIndexScope(undefined, begin, undefined);
  if (keysVersion >= KV_SINCE.indexLists) return;
  for (const store of storesIn(state)) {
    if (keysVersion < KV_SINCE.indexes) store.indexes = undefined;
    for (const [name] of store.indexes?.definitions.filter(hasNestedField) ?? [])
      store.dropIndex(name);
  }
}

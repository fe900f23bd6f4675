// Savepoints, whose statements are the same in all three databases.
import { type DialectResult, type SinkWork, wait } from './work.ts';

/** Implements `RowWriter.atomically`. `execute` runs a statement without parameters. */
export class Savepoints {
  readonly #execute: (statement: string) => DialectResult<unknown>;
  readonly #canContinue: (error: unknown) => boolean;
  /** MySQL replaces a savepoint of the same name, so each level has its own. */
  #depth = 0;

  /** `canContinue` says whether the transaction is still open after an error. */
  constructor(
    execute: (statement: string) => DialectResult<unknown>,
    canContinue: (error: unknown) => boolean,
  ) {
    this.#execute = execute;
    this.#canContinue = canContinue;
  }

  *atomically(work: SinkWork<boolean>): SinkWork<boolean> {
    const name = `coxswain_${this.#depth++}`;
    try {
      yield* wait(this.#execute(`savepoint ${name}`));
      const isKept = yield* work;
      yield* this.#end(name, isKept);
      return isKept;
    } catch (error) {
      if (this.#canContinue(error)) yield* this.#end(name, false);
      throw error;
    } finally {
      this.#depth--;
    }
  }

  *#end(name: string, isKept: boolean): SinkWork<void> {
    if (!isKept) yield* wait(this.#execute(`rollback to savepoint ${name}`));
    yield* wait(this.#execute(`release savepoint ${name}`));
  }
}

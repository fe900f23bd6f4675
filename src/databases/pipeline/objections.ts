// Some setups are refused for a new stream, while a stream that already runs only gets a warning:
// an upgrade must not stop it.
import type { ChangeSink, Logger, SourceDescription } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';

export class Objections {
  readonly #logger: Logger;
  readonly #stream: string;
  readonly #logged = new Set<string>();

  constructor(logger: Logger, stream: string) {
    this.#logger = logger;
    this.#stream = stream;
  }

  /** Throws ERR_SCHEMA for a new stream. Otherwise it logs each objection once. */
  raise(description: SourceDescription, sink: ChangeSink, hasCursor: boolean): void {
    const all = [...(description.objections ?? []), ...(sink.objections ?? [])];
    const [first, ...others] = all;
    if (first !== undefined && !hasCursor) {
      const errors = others.map((other) => new CoxswainError('ERR_SCHEMA', other));
      if (errors.length === 0) throw new CoxswainError('ERR_SCHEMA', first);
      const cause = new AggregateError(errors, 'the other reasons');
      throw new CoxswainError('ERR_SCHEMA', combine(all), { cause });
    }
    const blindSpots = description.blindSpots?.map(({ reason }) => reason) ?? [];
    for (const objection of [...all, ...blindSpots]) {
      if (!this.#logged.has(objection)) this.#logger.warn({ stream: this.#stream }, objection);
      this.#logged.add(objection);
    }
  }
}

const STATEMENTS = /^(.*?): ((?:create|alter|drop|grant) .*)$/s;

/** An objection may end with its statements. So does the result, to be pasted at once. */
function combine(objections: readonly string[]): string {
  const parts = objections.map((objection) => STATEMENTS.exec(objection)?.slice(1) ?? [objection]);
  const reasons = parts.map(([reason], at) => `(${at + 1}) ${reason}.`).join(' ');
  const statements = [...new Set(parts.flatMap(([, statement]) => statement ?? []))];
  const remedy = statements.length === 0 ? '' : ` The statements are: ${statements.join('; ')}`;
  return `there are ${objections.length} reasons. ${reasons}${remedy}`;
}

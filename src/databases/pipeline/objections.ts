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
    if (all.length > 0 && !hasCursor) throw new CoxswainError('ERR_SCHEMA', all.join('; '));
    for (const objection of all) {
      if (!this.#logged.has(objection)) this.#logger.warn({ stream: this.#stream }, objection);
      this.#logged.add(objection);
    }
  }
}

// Lets a fixed set of parties wait for each other.

export class Barrier {
  readonly #awaited: Set<string>;
  readonly #opened = Promise.withResolvers<void>();

  constructor(parties: readonly string[]) {
    this.#awaited = new Set(parties);
  }

  /** Resolves when all parties have arrived. A party may arrive several times. */
  arrive(party: string): Promise<void> {
    this.#awaited.delete(party);
    if (this.#awaited.size === 0) this.#opened.resolve();
    return this.#opened.promise;
  }
}

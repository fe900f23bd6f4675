// Lets a fixed set of parties wait for each other.

export class Barrier {
  readonly #awaited: Set<string>;
  readonly #opened: Promise<void>;
  #open: () => void = () => undefined;

  constructor(parties: readonly string[]) {
    this.#awaited = new Set(parties);
    this.#opened = new Promise((resolve) => {
      this.#open = resolve;
    });
  }

  /** Resolves when all parties have arrived. A party may arrive several times. */
  arrive(party: string): Promise<void> {
    this.#awaited.delete(party);
    if (this.#awaited.size === 0) this.#open();
    return this.#opened;
  }
}

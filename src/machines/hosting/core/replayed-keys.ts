// The revision of the keys at the end of the log that a member had stored before it started. The
// replay can run on into the leader's new entries, so no read could find that revision afterwards.

export class ReplayedKeys {
  readonly #keys: { readonly revision: number };
  /** The last entry of the replay. Infinity before the replay is known, and after its end. */
  #lastIndex = Number.POSITIVE_INFINITY;
  #revision: number | undefined = 0;

  constructor(keys: { readonly revision: number }) {
    this.#keys = keys;
  }

  /** The revision that the replay has reached. 0 if the replay was over before `follow`. */
  get revision(): number {
    return this.#revision ?? this.#keys.revision;
  }

  follow(applied: number, lastIndex: number): void {
    if (applied > lastIndex) return;
    this.#lastIndex = lastIndex;
    this.#revision = undefined;
  }

  /** Call it before an entry or a snapshot with this index changes the keys. */
  before(index: number): void {
    if (index <= this.#lastIndex) return;
    this.#lastIndex = Number.POSITIVE_INFINITY;
    this.#revision = this.#keys.revision;
  }
}

// Takes back the changes that a leader has made to the timers and the outbox ahead of the commit.

export class UndoLog {
  /** False while changes are being undone, because an undo needs no undo of its own. */
  isRecording = true;
  readonly #steps: (() => unknown)[] = [];

  /** A savepoint for `rollBackTo`. */
  get length(): number {
    return this.#steps.length;
  }

  add(undo: () => unknown): void {
    if (this.isRecording) this.#steps.push(undo);
  }

  rollBackTo(savepoint: number): void {
    this.isRecording = false;
    while (this.#steps.length > savepoint) this.#steps.pop()?.();
    this.isRecording = true;
  }
}

/** A map whose changes can be undone. An undone deletion does not keep its place in the order. */
export class UndoableMap<K, V> extends Map<K, V> {
  undo: UndoLog | undefined;

  override set(key: K, value: V): this {
    if (this.undo !== undefined) this.#remember(key, this.undo);
    return super.set(key, value);
  }

  override delete(key: K): boolean {
    if (this.undo !== undefined) this.#remember(key, this.undo);
    return super.delete(key);
  }

  #remember(key: K, undo: UndoLog): void {
    const before = this.get(key);
    undo.add(() => (before === undefined ? this.delete(key) : this.set(key, before)));
  }
}

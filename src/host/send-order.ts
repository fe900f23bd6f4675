// Sends commands in the order in which they were made, although some take a while to get ready.
// They get ready at the same time, and one that fails keeps its place but holds up nothing else.

export class SendOrder {
  #waiting = 0;
  /** Resolves when every command so far has been sent or has failed. */
  #last: Promise<unknown> = Promise.resolve();

  /** While this is false, a command that is ready may be sent directly. */
  get isBusy(): boolean {
    return this.#waiting > 0;
  }

  /** `prepare` must await `earlier`, which never rejects, unless it fails. */
  async send<T, R>(
    prepare: (earlier: Promise<unknown>) => Promise<T>,
    send: (prepared: T) => Promise<R>,
  ): Promise<R> {
    const earlier = this.#last;
    let pass: (after: Promise<unknown>) => void = () => undefined;
    this.#last = new Promise((resolve) => {
      pass = resolve;
    });
    this.#waiting++;
    try {
      // This promise is not awaited here, so the next command does not wait for a result.
      return send(await prepare(earlier));
    } finally {
      this.#waiting--;
      pass(earlier);
    }
  }
}

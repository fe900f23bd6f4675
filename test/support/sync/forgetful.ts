// A receiver with a bug: it silently skips some keys. Two sites then differ although both believe
// that everything has arrived.

export class Forgetful {
  namespace = 'shop';
  /** The receiver that does the work. */
  inner;
  /** The keys of which nothing arrives. */
  readonly keys = new Set();

  plan(versions, known) {
    return this.inner.plan(
      versions.filter(({ key }) => !this.keys.has(key)),
      known,
    );
  }

  renew(ids) {
    return this.inner.renew(ids);
  }

  makeRoom() {
    return this.inner.makeRoom();
  }
}

// Decides when the cache file of `live` is written: one write at a time, and only after a change.
// While nothing changes, it keeps the time in the file current.
import type { Logger } from '../../contracts/index.ts';
import type { CachedKeys, CacheFile } from './cache-file.ts';

const REFRESH_EVERY_MS = 5000;

export class CacheWriter<V> {
  readonly #file: CacheFile<V>;
  readonly #logger: Logger;
  /** The keys of a cluster that is gone. The file is not replaced until they have been saved. */
  readonly #former: CachedKeys<V>[] = [];
  /** The revision since which the values have not changed. */
  #changedAt = 0;
  #isChanged = false;
  #savedAt = 0;
  #isFailing = false;
  #saving: Promise<void> | undefined;

  constructor(file: CacheFile<V>, logger: Logger) {
    this.#file = file;
    this.#logger = logger;
  }

  /** The write that is under way, if there is one. It never rejects. */
  get saving(): Promise<void> | undefined {
    return this.#saving;
  }

  changed(revision: number): void {
    this.#changedAt = revision;
    this.#isChanged = true;
  }

  /** Keeps these keys in a file beside the cache, and returns its path. */
  setAside(keys: CachedKeys<V>): string {
    this.#former.push(keys);
    return this.#pathOf(keys);
  }

  /** The cluster has confirmed these keys. If a write is under way, a later call saves them. */
  confirmed(keys: CachedKeys<V>): void {
    const isDue = Math.abs(keys.confirmedAt - this.#savedAt) >= REFRESH_EVERY_MS;
    if (this.#saving !== undefined || !(this.#isChanged || isDue)) return;
    this.#saving = this.#save(keys)
      .then(
        () => {
          this.#isFailing = false;
        },
        (err: unknown) => {
          if (!this.#isFailing) this.#logger.warn({ err }, 'live cannot write its cache file');
          this.#isFailing = true;
          this.#isChanged = true;
        },
      )
      .finally(() => {
        this.#saving = undefined;
      });
  }

  async #save(keys: CachedKeys<V>): Promise<void> {
    const changedAt = this.#changedAt;
    this.#savedAt = keys.confirmedAt;
    if (!this.#isChanged && (await this.#file.refresh(changedAt, keys))) return;
    for (let former = this.#former[0]; former !== undefined; former = this.#former[0]) {
      await this.#file.write(former, this.#pathOf(former));
      this.#former.shift();
    }
    // The values have changed meanwhile, and no longer belong to this revision.
    if (this.#changedAt !== changedAt) return;
    this.#isChanged = false;
    await this.#file.write(keys);
  }

  #pathOf({ revision }: CachedKeys<V>): string {
    return `${this.#file.path}.revision-${revision}`;
  }
}

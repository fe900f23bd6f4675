// Interns the fields that many versions have in common, so that a row only stores a number for
// them. Entries are reference-counted: authors such as `lease 123` come and go.
import type { Version } from '../../../versions/index.ts';

/** The number of recently used traits that are compared before the map is asked. */
const RECENT = 4;

export interface Traits
  extends Pick<Version, 'checksumAlgorithm' | 'createdBy' | 'deleted' | 'kind' | 'namespace'> {
  readonly contentType: string | undefined;
  readonly reason: string | undefined;
  /** The site of the version's dot. */
  readonly site: string;
  /** Readers get the kind of bytes that was written. */
  readonly isBuffer: boolean;
}

export class TraitsTable {
  /** By number. */
  readonly all: (Traits | undefined)[] = [];
  readonly #uses: number[] = [];
  readonly #numbers = new Map<string, number>();
  readonly #unusedNumbers: number[] = [];
  readonly #recent: number[] = [];
  /** An estimate. */
  heapBytes = 0;

  /** Returns the number of these traits, and counts one more use. */
  acquire(traits: Traits): number {
    const number = this.#findRecent(traits) ?? this.#findOrAdd(traits);
    (this.#uses[number] as number)++;
    return number;
  }

  release(number: number): void {
    if (--(this.#uses[number] as number) > 0) return;
    const key = keyOf(this.all[number] as Traits);
    this.#numbers.delete(key);
    this.heapBytes -= heapBytesOf(key);
    this.all[number] = undefined;
    this.#unusedNumbers.push(number);
  }

  #findRecent(traits: Traits): number | undefined {
    for (const number of this.#recent) {
      const known = this.all[number];
      if (known !== undefined && areEqual(known, traits)) return number;
    }
    return undefined;
  }

  #findOrAdd(traits: Traits): number {
    const key = keyOf(traits);
    let number = this.#numbers.get(key);
    if (number === undefined) {
      number = this.#unusedNumbers.pop() ?? this.all.length;
      this.all[number] = traits;
      this.#uses[number] = 0;
      this.#numbers.set(key, number);
      this.heapBytes += heapBytesOf(key);
    }
    if (this.#recent.unshift(number) > RECENT) this.#recent.pop();
    return number;
  }
}

export function traitsOf(version: Version): Traits {
  return {
    namespace: version.namespace,
    site: version.stamp.dot.site,
    createdBy: version.createdBy,
    reason: version.reason,
    contentType: version.contentType,
    kind: version.kind,
    checksumAlgorithm: version.checksumAlgorithm,
    deleted: version.deleted,
    isBuffer: Buffer.isBuffer(version.content),
  };
}

function keyOf(traits: Traits): string {
  const { checksumAlgorithm, contentType, createdBy, kind, namespace, reason, site } = traits;
  const texts = [namespace, site, createdBy, reason, contentType, kind, checksumAlgorithm];
  return JSON.stringify([texts, traits.deleted, traits.isBuffer]);
}

/** The texts are stored twice, and a character may take two bytes. */
function heapBytesOf(key: string): number {
  return 200 + 4 * key.length;
}

function areEqual(a: Traits, b: Traits): boolean {
  return (
    a.namespace === b.namespace &&
    a.site === b.site &&
    a.createdBy === b.createdBy &&
    a.reason === b.reason &&
    a.contentType === b.contentType &&
    a.kind === b.kind &&
    a.checksumAlgorithm === b.checksumAlgorithm &&
    a.deleted === b.deleted &&
    a.isBuffer === b.isBuffer
  );
}

// Interns the fields that many versions have in common, so that a row only stores a number for
// them. Entries are reference-counted: authors such as `lease 123` come and go.
import type { Version } from '../../../versions/index.ts';

/** The number of recently used attributes that are compared before the map is asked. */
const RECENT = 4;

export interface Attributes
  extends Pick<Version, 'checksumAlgorithm' | 'createdBy' | 'deleted' | 'kind' | 'namespace'> {
  readonly contentType: string | undefined;
  readonly reason: string | undefined;
  /** The site of the version's dot. */
  readonly site: string;
  /** Readers get the kind of bytes that was written. */
  readonly isBuffer: boolean;
}

export class AttributeTable {
  /** By number. */
  readonly all: (Attributes | undefined)[] = [];
  readonly #uses: number[] = [];
  readonly #numbers = new Map<string, number>();
  readonly #unusedNumbers: number[] = [];
  readonly #recent: number[] = [];
  /** An estimate. */
  heapBytes = 0;

  /** Returns the number of these attributes, and counts one more use. */
  acquire(attributes: Attributes): number {
    const number = this.#findRecent(attributes) ?? this.#findOrAdd(attributes);
    (this.#uses[number] as number)++;
    return number;
  }

  release(number: number): void {
    if (--(this.#uses[number] as number) > 0) return;
    const key = keyOf(this.all[number] as Attributes);
    this.#numbers.delete(key);
    this.heapBytes -= heapBytesOf(key);
    this.all[number] = undefined;
    this.#unusedNumbers.push(number);
  }

  #findRecent(attributes: Attributes): number | undefined {
    for (const number of this.#recent) {
      const known = this.all[number];
      if (known !== undefined && areEqual(known, attributes)) return number;
    }
    return undefined;
  }

  #findOrAdd(attributes: Attributes): number {
    const key = keyOf(attributes);
    let number = this.#numbers.get(key);
    if (number === undefined) {
      number = this.#unusedNumbers.pop() ?? this.all.length;
      this.all[number] = attributes;
      this.#uses[number] = 0;
      this.#numbers.set(key, number);
      this.heapBytes += heapBytesOf(key);
    }
    if (this.#recent.unshift(number) > RECENT) this.#recent.pop();
    return number;
  }
}

export function attributesOf(version: Version): Attributes {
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

function keyOf(attributes: Attributes): string {
  const { checksumAlgorithm, contentType, createdBy, kind, namespace, reason, site } = attributes;
  const texts = [namespace, site, createdBy, reason, contentType, kind, checksumAlgorithm];
  return JSON.stringify([texts, attributes.deleted, attributes.isBuffer]);
}

/** The texts are stored twice, and a character may take two bytes. */
function heapBytesOf(key: string): number {
  return 200 + 4 * key.length;
}

function areEqual(a: Attributes, b: Attributes): boolean {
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

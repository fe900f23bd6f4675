// The digest of machine version 1, which only covers the revision and checksum of each version. All
// members use it until every one of them has version 2. Otherwise equal states would have different
// digests.

export class LooseHash {
  /** The hash is kept as two 32-bit numbers. A bigint would allocate at each write. */
  #high = 0;
  #low = 0;

  /** 16 hex digits. */
  get text(): string {
    return [this.#high, this.#low]
      .map((half) => (half >>> 0).toString(16).padStart(8, '0'))
      .join('');
  }

  change(sign: 1 | -1, text: string, number: number): void {
    let high = number | 0;
    let low = ~number;
    for (let at = 0; at < text.length; at++) {
      const unit = text.charCodeAt(at);
      high = Math.imul(high ^ unit, 0x9e3779b1);
      low = Math.imul(low ^ unit, 0x5f356495);
    }
    high = mix(high ^ (low >>> 15));
    low = mix(low ^ high);
    this.#high = (this.#high + sign * high) | 0;
    this.#low = (this.#low + sign * low) | 0;
  }
}

/**
 * An avalanche step: each input bit changes half of the output. Sums of hashes only differ reliably
 * if the hashes are evenly distributed.
 */
function mix(half: number): number {
  const mixed = Math.imul(half ^ (half >>> 16), 0x85ebca6b);
  const again = Math.imul(mixed ^ (mixed >>> 13), 0xc2b2ae35);
  return again ^ (again >>> 16);
}

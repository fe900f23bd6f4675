// Matches a key against many prefixes, by binary search.

/** The maximum number of prefixes in a request. An observer with more filters the keys locally. */
export const MAX_PREFIXES = 10_000;
/** The maximum size of a request from a client that is not a peer. */
export const MAX_READER_BYTES: number = 1024 * 1024;

export function matcherOf(prefixes: readonly string[]): (key: string) => boolean {
  // Once no prefix begins with another, only the last one that sorts at or before a key can match.
  const sorted: string[] = [];
  for (const prefix of [...prefixes].sort()) {
    const last = sorted.at(-1);
    if (last === undefined || !prefix.startsWith(last)) sorted.push(prefix);
  }
  return (key) => {
    let low = 0;
    let high = sorted.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((sorted[middle] ?? '') <= key) low = middle + 1;
      else high = middle;
    }
    return low > 0 && key.startsWith(sorted[low - 1] ?? '');
  };
}

// Tells whether a key begins with one of many prefixes, by binary search.

/** The most prefixes that a reader may send. An observer with more filters the keys itself. */
export const MAX_PREFIXES = 10_000;
/** The longest request from a program that is not a peer. */
export const MAX_READER_BYTES: number = 1024 * 1024;

export function matcherOf(prefixes: readonly string[]): (key: string) => boolean {
  // Once no prefix begins with another one, only the last one up to a key can match it.
  const sorted: string[] = [];
  for (const prefix of [...prefixes].sort()) {
    const last = sorted.at(-1);
    if (last === undefined || !prefix.startsWith(last)) sorted.push(prefix);
  }
  return (key) => {
    let [low, high] = [0, sorted.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((sorted[middle] ?? '') <= key) low = middle + 1;
      else high = middle;
    }
    return low > 0 && key.startsWith(sorted[low - 1] ?? '');
  };
}

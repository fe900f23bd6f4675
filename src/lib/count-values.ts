// Measures a value as a schema sees it: as a tree.

/**
 * True if the value and its parts are more than `most` values. An object counts at each place where
 * it occurs and a hole counts as an item, so a value that contains itself exceeds every limit.
 */
export function hasMoreValues(value: unknown, most: number): boolean {
  const pending = [value];
  for (let count = 1; pending.length > 0;) {
    const owner = pending.pop();
    if (typeof owner !== 'object' || owner === null || ArrayBuffer.isView(owner)) continue;
    if (Array.isArray(owner) && count + owner.length > most) return true;
    for (const part of partsOf(owner)) {
      if (++count > most) return true;
      if (typeof part === 'object') pending.push(part);
    }
  }
  return false;
}

/** A map yields its pairs, which are arrays. */
function partsOf(owner: object): Iterable<unknown> {
  const isCollection = Array.isArray(owner) || owner instanceof Map || owner instanceof Set;
  return isCollection ? owner : Object.values(owner);
}

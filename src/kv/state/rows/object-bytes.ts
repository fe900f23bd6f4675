// Estimates the heap that a version takes as an object. A character may take two bytes.
import type { Version } from '../../../versions/index.ts';

const VERSION_BYTES = 900;
/** A label, a parent or an entry of the version vector, besides its text. */
const ENTRY_BYTES = 64;

export function heapBytesOf(version: Version): number {
  const { contentType = '', createdBy, key, labels, namespace, parents, reason = '' } = version;
  let characters = key.length + namespace.length + createdBy.length;
  characters += contentType.length + reason.length;
  let entries = parents.length;
  for (const site in version.stamp.ctx) {
    entries++;
    characters += site.length;
  }
  for (const name in labels) {
    entries++;
    characters += name.length + (labels[name]?.length ?? 0);
  }
  return VERSION_BYTES + entries * ENTRY_BYTES + 2 * characters;
}

// Estimates the heap that a version takes as an object.
import type { Version } from '../../../versions/index.ts';

const HEAP_OVERHEAD_BYTES = 900;
/** A label, a parent or an entry of the version vector, besides its text. */
const ENTRY_BYTES = 64;

export function heapBytesOf(version: Version): number {
  const { contentType, createdBy, key, labels, namespace, parents, reason, stamp } = version;
  let bytes = HEAP_OVERHEAD_BYTES + parents.length * ENTRY_BYTES;
  for (const text of [namespace, key, createdBy, reason, contentType]) bytes += textBytes(text);
  for (const site in stamp.ctx) bytes += ENTRY_BYTES + textBytes(site);
  for (const name in labels) bytes += ENTRY_BYTES + textBytes(name) + textBytes(labels[name]);
  return bytes;
}

/** A character may take two bytes. An estimate must not throw inside `apply`, whatever it gets. */
export function textBytes(text: unknown): number {
  return typeof text === 'string' ? 2 * text.length : 0;
}

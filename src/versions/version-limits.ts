// Holds a version from another site to the limits that a KvMachine sets for its own writes.
// `checkVersion` cannot do that: machines run it, and what they accept must not change.
import { encodeUtf8 } from '../lib/encodings.ts';
import type { Version } from './version.ts';

const MAX_KEY_BYTES = 1400;
const MAX_TEXT_BYTES = 1024;
const MAX_CONTENT_BYTES = 4 * 1024 * 1024;
/** @internal */
export const MAX_LABELS = 64;
/** As many as a context may have sites. */
const MAX_PARENTS = 1000;
const HALF_PAIR = /\p{Surrogate}/u;

const KEY = `1 to ${MAX_KEY_BYTES} bytes of whole characters`;
const TEXT = `at most ${MAX_TEXT_BYTES} bytes of whole characters`;

/**
 * Says which field of a well-formed version no site could have written. Undefined if there is none.
 *
 * @internal
 */
export function faultOfLimits(version: Version): string | undefined {
  const { content, contentType = '', createdBy, key, labels, parents, reason = '' } = version;
  if (key === '' || !fits(key, MAX_KEY_BYTES)) return refusal('key', KEY);
  if ((content?.length ?? 0) > MAX_CONTENT_BYTES) {
    return refusal('content', `at most ${MAX_CONTENT_BYTES} bytes`);
  }
  if (!fits(contentType)) return refusal('contentType', TEXT);
  if (!fits(createdBy)) return refusal('createdBy', TEXT);
  if (!fits(reason)) return refusal('reason', TEXT);
  // Other times are derived from this one, and must still fit.
  if (version.stamp.hlc >= 'f') return refusal('stamp.hlc', 'a time before the year 10,000');
  if (parents.length > MAX_PARENTS) return refusal('parents', `at most ${MAX_PARENTS}`);
  if (labels === undefined || areLabels(labels)) return undefined;
  return refusal('labels', `at most ${MAX_LABELS}, none named __proto__, each with ${TEXT}`);
}

function areLabels(labels: Readonly<Record<string, string>>): boolean {
  const entries = Object.entries(labels);
  if (entries.length > MAX_LABELS) return false;
  return entries.every(([name, text]) => name !== '__proto__' && fits(name) && fits(text));
}

function fits(text: string, maxBytes: number = MAX_TEXT_BYTES): boolean {
  if (text === '') return true;
  if (text.length > maxBytes || HALF_PAIR.test(text)) return false;
  // A UTF-16 unit takes at most three bytes in UTF-8.
  return text.length * 3 <= maxBytes || encodeUtf8(text).length <= maxBytes;
}

function refusal(field: string, accepted: string): string {
  return `a version from elsewhere is refused for ${field}; accepted: ${accepted}`;
}

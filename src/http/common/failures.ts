// Explains why an HTTP request got no answer, and reads when the next one may be sent.
import { lookupNote } from '../../host/index.ts';
import { reasonOf } from '../../lib/error-helpers.ts';

/** Returns the message for a request that has failed. `hasAnswered` is about earlier requests. */
export function noAnswerFrom(url: URL, cause: NodeJS.ErrnoException, hasAnswered: boolean): string {
  const { code = '', message } = cause;
  if (url.protocol === 'https:' && /wrong version number|packet length too long/.test(message)) {
    return `no answer from ${url.origin}: the port does not speak TLS; it may expect http:`;
  }
  // A TLS server closes the connection, or sends an alert, when it gets plain text.
  const mayBeTls = url.protocol === 'http:' && !hasAnswered && /^(ECONNRESET|HPE_)/.test(code);
  const advice = mayBeTls ? '; the port may expect https:' : '';
  return `no answer from ${url.origin}: ${reasonOf(cause)}${lookupNote(url.hostname)}${advice}`;
}

/**
 * Parses `retry-after`, which holds seconds or a date. A date is compared with `date`, the time on
 * the other side, because that side's clock may be wrong.
 */
export function readRetryAfter(
  retryAfter: string | undefined,
  date: string | undefined,
): number | undefined {
  if (retryAfter === undefined) return undefined;
  if (/^\d{1,9}$/.test(retryAfter)) return Number(retryAfter) * 1000;
  const now = parseHttpDate(date ?? '');
  const ms = parseHttpDate(retryAfter) - (Number.isNaN(now) ? Date.now() : now);
  return Number.isNaN(ms) ? undefined : Math.max(0, ms);
}

/** The obsolete asctime form names no zone, but is in UTC too (RFC 9110, §5.6.7). */
function parseHttpDate(text: string): number {
  return Date.parse(/:\d\d \d{4}$/.test(text) ? `${text} GMT` : text);
}

// Contents in requests and responses. JSON is checked, but never parsed and written again, so a
// number that JavaScript would round keeps its digits.
import { isUtf8 } from 'node:buffer';
import type { Write } from '../../kv/index.ts';
import { decodeUtf8 } from '../../lib/encodings.ts';
import type { Version } from '../../versions/index.ts';
import { badRequest } from '../common/index.ts';
import { mediaTypeOf } from '../exchange.ts';

const JSON_TYPE = 'application/json';
/** Curl and Python's urllib send the type of a form unless they are told another one. */
const MEANS_JSON: readonly string[] = [JSON_TYPE, '', 'application/x-www-form-urlencoded'];
/** `fetch` sends a string with exactly this type, whether it is JSON or other text. */
const MAY_BE_JSON = 'text/plain;charset=UTF-8';
/** Marks JSON that came with that type. Its writer may have meant a text, such as a postcode. */
const SENT_AS = { 'sent-as': 'text/plain' } as const;

export function contentOf(
  body: Uint8Array,
  type: string | undefined,
): Pick<Write, 'content' | 'contentType' | 'labels'> {
  if (type === MAY_BE_JSON && jsonTextOf(body) !== undefined) {
    return { content: body, contentType: JSON_TYPE, labels: SENT_AS };
  }
  if (!MEANS_JSON.includes(mediaTypeOf(type))) return { content: body, contentType: type ?? '' };
  const content = withoutByteOrderMark(body);
  if (jsonTextOf(content) !== undefined) return { content, contentType: JSON_TYPE };
  throw badRequest(
    'the body is not JSON in UTF-8; put a string in double quotes, or send another type, ' +
      "such as 'content-type: text/plain'",
  );
}

/** True for the types with which clients send JSON. */
export function isJsonType(type: string | undefined): boolean {
  return type === MAY_BE_JSON || MEANS_JSON.includes(mediaTypeOf(type));
}

/**
 * A version as JSON on one line. Its content is in `value` (JSON), `text` or `base64`. JSON that
 * was sent as text is in both `value` and `text`.
 *
 * @internal
 */
export function versionJson(version: Version, more: object = {}): string {
  const { content, contentType, createdAt, createdBy, deleted, key, labels, reason } = version;
  const { expiresAt, lease, revision, rolledBackTo } = version;
  const fields = {
    key,
    version: version.version,
    revision,
    deleted,
    contentType,
    createdAt,
    createdBy,
    reason,
    labels,
    rolledBackTo,
    expiresAt,
    lease,
    ...more,
  };
  const json = JSON.stringify(fields);
  return content === undefined ? json : `${json.slice(0, -1)},${contentFields(content, version)}}`;
}

export function versionsJson(versions: readonly Version[]): string {
  return `[${versions.map((version) => versionJson(version)).join(',')}]`;
}

/** The fields `value`, `text` or `base64` of an object in JSON. */
export function contentFields(
  content: Uint8Array,
  { contentType, labels }: Partial<Pick<Version, 'contentType' | 'labels'>>,
): string {
  const type = mediaTypeOf(contentType);
  const json = type === JSON_TYPE ? jsonTextOf(content) : undefined;
  if (json !== undefined) {
    const text =
      labels?.['sent-as'] === SENT_AS['sent-as'] ? `"text":${JSON.stringify(json)},` : '';
    // In valid JSON, a line break can only be white space.
    return `${text}"value":${json.trim().replace(/[\r\n]/g, ' ')}`;
  }
  const bytes = bufferOf(content);
  if (type.startsWith('text/') && isUtf8(bytes))
    return `"text":${JSON.stringify(bytes.toString())}`;
  return `"base64":"${bytes.toString('base64')}"`;
}

function withoutByteOrderMark(body: Uint8Array): Uint8Array {
  return body[0] === 0xef && body[1] === 0xbb && body[2] === 0xbf ? body.subarray(3) : body;
}

function jsonTextOf(content: Uint8Array): string | undefined {
  try {
    const text = decodeUtf8(content);
    JSON.parse(text);
    return text;
  } catch {
    return undefined;
  }
}

function bufferOf({ buffer, byteLength, byteOffset }: Uint8Array): Buffer {
  return Buffer.from(buffer, byteOffset, byteLength);
}

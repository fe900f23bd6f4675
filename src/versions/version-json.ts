// A version as JSON, for people, curl and other languages: the fields of `Version`. Its content is
// `value` where that gives the same bytes again, and otherwise `bytes` in base64.
import { CoxswainError } from '../errors.ts';
import { isPlainObject } from '../lib/check-arguments.ts';
import { decodeBase64, decodeUtf8, encodeBase64 } from '../lib/encodings.ts';
import { canonicalBytes, type JsonValue } from './canonical-json.ts';
import { checkVersion } from './check-version.ts';
import type { Version } from './version.ts';

const FIELDS: readonly string[] = [
  'key',
  'namespace',
  'version',
  'revision',
  'value',
  'bytes',
  'deleted',
  'checksum',
  'checksumAlgorithm',
  'contentType',
  'kind',
  'parents',
  'rolledBackTo',
  'createdAt',
  'createdBy',
  'reason',
  'labels',
  'stamp',
  'settled',
];

/** Converts a version to plain JSON. `versionFromJson` reads it back. */
export function versionToJson({ content, ...version }: Version): JsonValue {
  const fields: Record<string, JsonValue> = {};
  for (const [name, field] of Object.entries(version)) {
    // A lease and a deadline belong to the site that stores the version.
    if (field !== undefined && FIELDS.includes(name)) fields[name] = field as JsonValue;
  }
  if (content === undefined) return fields;
  const value = jsonOf(content);
  if (value === undefined) return { ...fields, bytes: encodeBase64(content) };
  return { ...fields, value };
}

/**
 * Reads a version from the form that `versionToJson` writes. Throws ERR_VERSION_RECORD, which names
 * the field that is wrong, missing or unknown: a field that is left out could change what the
 * version means.
 */
export function versionFromJson(input: unknown): Version {
  if (!isPlainObject(input)) throw refused('it', 'an object');
  for (const name of Object.keys(input)) {
    if (!FIELDS.includes(name)) throw refused(`'${name}'`, `the fields ${FIELDS.join(', ')}`);
  }
  const { bytes, value, ...fields } = input;
  return checkVersion({ ...fields, content: contentOf(input, bytes, value) });
}

function contentOf(
  input: Readonly<Record<string, unknown>>,
  bytes: unknown,
  value: unknown,
): Uint8Array | undefined {
  const given = ['bytes', 'value'].filter((name) => Object.hasOwn(input, name));
  if (input['deleted'] === true && given.length === 0) return undefined;
  if (given.length !== 1 || input['deleted'] === true) {
    throw refused('its content', "either 'value' or 'bytes', and neither of what is deleted");
  }
  if (given[0] === 'value') return canonicalBytes(value as JsonValue);
  const content = typeof bytes === 'string' ? decodeBase64(bytes) : undefined;
  if (content === undefined) throw refused("'bytes'", 'base64 with its padding');
  return content;
}

/** Undefined when the bytes are not those that `canonicalBytes` makes of a value. */
function jsonOf(content: Uint8Array): JsonValue | undefined {
  try {
    const value: JsonValue = JSON.parse(decodeUtf8(content));
    const again = canonicalBytes(value);
    const isSame =
      again.length === content.length && again.every((byte, at) => byte === content[at]);
    return isSame ? value : undefined;
  } catch {
    return undefined;
  }
}

function refused(name: string, accepted: string): CoxswainError {
  const message = `a version in JSON is refused for ${name}; accepted: ${accepted}`;
  return new CoxswainError('ERR_VERSION_RECORD', message);
}

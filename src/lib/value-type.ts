// Names the type that a reader of a stored value gets. Only the first character of JSON is read.

const JSON_MEDIA_TYPE = /^application\/json *(;|$)/i;
const SPACE = 0x20;
const BY_FIRST_CHARACTER: Readonly<Record<string, ValueType>> = {
  '"': 'a string',
  '[': 'a list',
  '{': 'an object',
  f: 'a boolean',
  n: 'null',
  t: 'a boolean',
};

export type ValueType =
  | 'a boolean'
  | 'a list'
  | 'a number'
  | 'a string'
  | 'an object'
  | 'null'
  | 'content that is not JSON';

export function valueTypeOf(content: Uint8Array, contentType = ''): ValueType {
  if (!JSON_MEDIA_TYPE.test(contentType)) return 'content that is not JSON';
  const first = String.fromCharCode(content.find((byte) => byte > SPACE) ?? SPACE);
  if (/[-\d]/.test(first)) return 'a number';
  return BY_FIRST_CHARACTER[first] ?? 'content that is not JSON';
}

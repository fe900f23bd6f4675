// Names the type that a reader of a stored value gets, and finds changes of that type.
import { formOf } from './flag-form.ts';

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
  return typeOfJson(String.fromCharCode(content.find((byte) => byte > SPACE) ?? SPACE));
}

function typeOfJson(first: string): ValueType {
  if (/[-\d]/.test(first)) return 'a number';
  return BY_FIRST_CHARACTER[first] ?? 'content that is not JSON';
}

interface TypedContent {
  readonly content: Uint8Array;
  readonly contentType?: string | undefined;
}

/**
 * Undefined if readers get the same type as before. Null fits every type, and a gradual release has
 * the types of its two values.
 */
export function typeChangeOf(
  before: TypedContent,
  after: TypedContent,
): { readonly from: ValueType; readonly to: ValueType } | undefined {
  const known = typesOf(before);
  const [from] = known;
  const to = typesOf(after).find((type) => !known.includes(type));
  return from === undefined || to === undefined ? undefined : { from, to };
}

function typesOf({ content, contentType }: TypedContent): readonly ValueType[] {
  const type = valueTypeOf(content, contentType);
  const values = type === 'an object' ? releasedValuesIn(content) : undefined;
  const types = values?.map((value) => typeOfJson(JSON.stringify(value).charAt(0))) ?? [type];
  return types.filter((each) => each !== 'null');
}

function releasedValuesIn(content: Uint8Array): readonly unknown[] | undefined {
  try {
    const form = formOf(JSON.parse(new TextDecoder('utf-8').decode(content)));
    if (form.kind === 'ended') return [form.value];
    return form.kind === 'rollout' ? [form.value, form.rollout.value] : undefined;
  } catch {
    // A program may store any bytes under this content type.
    return undefined;
  }
}

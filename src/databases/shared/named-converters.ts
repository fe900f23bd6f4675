// The converters that the option `convert` knows by name. Each keeps values of another kind.

/**
 * - `unixMs`, `unixSeconds`: a number since 1970 becomes a time in UTC.
 * - `microseconds`, `milliseconds`, `seconds`: a number becomes a PostgreSQL `interval`.
 * - `utf8Text`: bytes become the text that they hold. `utf8Bytes`: text becomes its bytes.
 * - `uuid`: 16 bytes become a UUID. `swappedUuid` also undoes the swap of `uuid_to_bin(…, 1)`.
 * - `asIs`: changes nothing, and accepts how the target reads the value.
 */
export type ConverterName =
  | 'unixMs'
  | 'unixSeconds'
  | 'microseconds'
  | 'milliseconds'
  | 'seconds'
  | 'utf8Text'
  | 'utf8Bytes'
  | 'uuid'
  | 'swappedUuid'
  | 'asIs';

type NamedConverter = (value: string, column: { readonly type: string }) => string;

const NUMBER = /^-?\d+(\.\d+)?$/;

export const NAMED_CONVERTERS: Readonly<Record<ConverterName, NamedConverter>> = {
  unixMs: (value) => timeOf(value, 1),
  unixSeconds: (value) => timeOf(value, 1000),
  microseconds: (value) => durationOf(value, 'microseconds'),
  milliseconds: (value) => durationOf(value, 'milliseconds'),
  seconds: (value) => durationOf(value, 'seconds'),
  utf8Text: (value, { type }) => (isBytes(value, type) ? textIn(value) : value),
  utf8Bytes: (value, { type }) =>
    isBytes(value, type) ? value : `\\x${Buffer.from(value).toString('hex')}`,
  uuid: (value) => uuidOf(value, false),
  swappedUuid: (value) => uuidOf(value, true),
  asIs: (value) => value,
};

function timeOf(value: string, unitMs: number): string {
  if (!NUMBER.test(value)) return value;
  const time = new Date(Math.round(Number(value) * unitMs));
  const year = time.getUTCFullYear();
  if (!(year >= 1 && year <= 9999))
    throw new Error(`${value} is not a time in the years 1 to 9999`);
  return time.toISOString().slice(0, -1).replace('T', ' ');
}

function durationOf(value: string, unit: string): string {
  if (NUMBER.test(value)) return `${value} ${unit}`;
  if (/^-?[\d.]+e[+-]?\d+$/i.test(value)) throw new Error(`${value} has an exponent`);
  return value;
}

/** Text may look like bytes. Bytes may have the name of a domain, so text is ruled out. */
function isBytes(value: string, type: string): boolean {
  return value.startsWith('\\x') && !/^(text|character|varchar|json|xml)|citext$/.test(type);
}

function textIn(value: string): string {
  const bytes = Buffer.from(value.slice(2), 'hex');
  const text = bytes.toString();
  if (!Buffer.from(text).equals(bytes)) throw new Error('the bytes are not valid UTF-8');
  return text;
}

/** Keeps a value that is not 16 bytes. */
export function uuidOf(value: string, isSwapped: boolean): string {
  if (!/^\\x[\da-f]{32}$/.test(value)) return value;
  const stored = value.slice(2);
  const digits = isSwapped ? stored.replace(/^(.{4})(.{4})(.{8})/, '$3$2$1') : stored;
  return digits.replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');
}

/** The opposite of `uuidOf`. */
export function bytesOfUuid(uuid: string, isSwapped: boolean): string {
  const digits = uuid.replaceAll('-', '');
  return `\\x${isSwapped ? digits.replace(/^(.{8})(.{4})(.{4})/, '$3$2$1') : digits}`;
}

// Compares numbers that are written in different ways, without rounding them.

const DECIMAL = /^\s*([+-]?)(\d*)(?:\.(\d*))?(?:e([+-]?\d+))?\s*$/i;

/**
 * The significant digits and the power of ten: equal for 1.50 and 15e-1. Undefined for a string
 * that is not a number.
 */
export function decimalOf(text: string): string | undefined {
  const [, sign, whole = '', fraction = '', exponent = '0'] = DECIMAL.exec(text) ?? [];
  if (whole + fraction === '') return undefined;
  const digits = (whole + fraction).replace(/^0+/, '');
  // A pattern for the trailing zeros would take quadratic time.
  let end = digits.length;
  while (digits[end - 1] === '0') end--;
  if (end === 0) return '0';
  const power = Number(exponent) - fraction.length + digits.length - end;
  return `${sign === '-' ? '-' : ''}${digits.slice(0, end)}e${power}`;
}

/** True if the text is a number, and JavaScript writes the same value after it has read it. */
export function isExactNumber(text: string): boolean {
  const decimal = decimalOf(text);
  return decimal !== undefined && decimal === decimalOf(String(Number(text)));
}

/** No database has a number with more digits in a key. */
const MAX_POWER = 1000;

/** The fast path: most numbers are plain already. */
const PLAIN = /^(?!-0$)-?(?:0|[1-9]\d{0,99})(?:\.\d{0,99}[1-9])?$/;

/** Without an exponent or needless zeros: 1.5 for 150e-2. Undefined if it is no number. */
export function plainDecimal(text: string): string | undefined {
  if (PLAIN.test(text)) return text;
  const decimal = decimalOf(text);
  if (decimal === undefined || decimal === '0') return decimal;
  const [, sign = '', digits = '', exponent] = /^(-?)(\d+)e(.+)$/.exec(decimal) ?? [];
  const power = Number(exponent);
  if (!(Math.abs(power) <= MAX_POWER)) return undefined;
  if (power >= 0) return sign + digits + '0'.repeat(power);
  const padded = digits.padStart(1 - power, '0');
  return `${sign}${padded.slice(0, power)}.${padded.slice(power)}`;
}

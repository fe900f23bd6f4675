// Escapes the characters that would make two different texts look the same.
import { printable } from '../errors.ts';

/** Characters without a width, those that look like a space, and a space at the end of a line. */
const INVISIBLE = /[\p{Cf}\p{Default_Ignorable_Code_Point}\u2800]|[^\P{Zs} ]| $/gu;

/** Includes what `printable` does. */
export function visible(line: string): string {
  const text = printable(line).replace(INVISIBLE, escapeCodeUnits);
  // A letter with a combining accent looks like the precomposed letter.
  return line === line.normalize() ? text : text.replace(/\p{M}/gu, escapeCodeUnits);
}

/** Also escapes a space at the start, and repeated spaces, which a browser does not show. */
export function visibleName(name: string): string {
  return visible(name).replace(/^ | (?= )/g, escapeCodeUnits);
}

function escapeCodeUnits(text: string): string {
  return text.replace(/./gs, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`);
}

// Escapes the characters that would make two different texts look the same.
import { printable } from '../errors.ts';

const NO_WIDTH = /[\p{Cf}\p{Default_Ignorable_Code_Point}\u2800]/u;
/** In these places such a character changes how its neighbours look, so it is not hidden. */
const SHAPING = [
  // An emoji in colour, a keycap, joined emoji, and the flags of England, Scotland and Wales.
  /(?<=\p{ExtPict})\ufe0f|(?<=[#*\d])\ufe0f(?=\u20e3)/u,
  /(?<=\p{ExtPict}(?:\ufe0f|\p{EMod})?)\u200d(?=\p{ExtPict})/u,
  /\u{1f3f4}\u{e0067}\u{e0062}[\u{e0061}-\u{e007a}]{3}\u{e007f}/u,
  // Within a Persian word, and after the virama of an Indic script.
  /(?<=\p{scx=Arabic})\u200c(?=\p{scx=Arabic})/u,
  /(?<=\u094d|\u09cd|\u0a4d|\u0acd|\u0b4d|\u0bcd|\u0c4d|\u0ccd|\u0d4d|\u0dca)(?:\u200c|\u200d)/u,
];
const HIDDEN = new RegExp(`(${SHAPING.map((it) => it.source).join('|')})|${NO_WIDTH.source}`, 'gu');
/** Characters that look like a space, and a space at the end of a line. */
const SPACES = /[^\P{Zs} ]| $/gu;

/** For running text. Includes what `printable` does, and leaves its own result unchanged. */
export function visibleText(line: string): string {
  const text = printable(line);
  if (!NO_WIDTH.test(text)) return text;
  return text.replace(HIDDEN, (found, shaping?: string) => shaping ?? escapeCodeUnits(found));
}

/** For a value. Also escapes unusual spaces, and accents that could be part of their letters. */
export function visible(line: string): string {
  const text = visibleText(line).replace(SPACES, escapeCodeUnits);
  if (line === line.normalize()) return text;
  return text.replace(/(\P{M}?)(\p{M}+)/gu, (whole, letter: string, marks: string) =>
    whole === whole.normalize() ? whole : letter + escapeCodeUnits(marks),
  );
}

/** Also escapes a space at the start, and repeated spaces, which a browser does not show. */
export function visibleName(name: string): string {
  return visible(name).replace(/^ | (?= )/g, escapeCodeUnits);
}

function escapeCodeUnits(text: string): string {
  return text.replace(/./gs, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`);
}

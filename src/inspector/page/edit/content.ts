// Converts between the content of a key and the text in the editor. JSON is never parsed, so
// numbers keep their digits, and fields their order.

import { compactJson, jsonLines } from '../../../lib/json-lines.ts';
import { checkJson, type JsonFault } from '../../../lib/json-syntax.ts';

export interface KeyContent {
  readonly type: string;
  readonly bytes: Uint8Array;
  /** Undefined if the bytes are not text. */
  readonly text: string | undefined;
}

export type DraftFormat = 'json' | 'text' | 'base64';

/** What a person has typed. As in every text area, its lines end with LF. */
export interface ValueDraft {
  readonly format: DraftFormat;
  readonly text: string;
}

const TYPES: Readonly<Record<DraftFormat, string>> = {
  json: 'application/json',
  text: 'text/plain; charset=utf-8',
  base64: 'application/octet-stream',
};
/** A header cannot carry any other type. */
const SENDABLE_TYPE = /^[!-~][ -~]*$/;
/** A member stores a body with one of these types as JSON, if it is valid JSON. */
const MEANS_JSON = /^application\/(json|x-www-form-urlencoded) *(;|$)/i;
const MAY_BE_JSON = 'text/plain;charset=UTF-8';
/** In Chromium, the time for a keystroke grows with the square of the lines in a text area. */
const MAX_LINES = 2000;

export function textContent(type: string, text: string): KeyContent {
  return { type, bytes: new TextEncoder().encode(text), text };
}

/** Throws if the text is not base64. */
export function base64Content(type: string, base64: string): KeyContent {
  const bytes = Uint8Array.from(atob(base64), (character) => character.charCodeAt(0));
  try {
    const text = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes);
    return { type, bytes, text: text.includes('\0') ? undefined : text };
  } catch {
    return { type, bytes, text: undefined };
  }
}

export function formatOf({ text, type }: KeyContent): DraftFormat {
  if (text === undefined) return 'base64';
  return /^application\/json *(;|$)/i.test(type) ? 'json' : 'text';
}

export function draftOf(content: KeyContent): ValueDraft {
  const { bytes, text } = content;
  const format = formatOf(content);
  if (text === undefined) return { format, text: joinLines(base64Lines(bytes), '') };
  if (isCompact(content)) return { format, text: joinLines(jsonLines(text), ' ') };
  return { format, text: text.replace(/\r\n?/g, '\n') };
}

/** Returns why a draft cannot be saved, or undefined if it can. */
export function faultOf({ format, text }: ValueDraft): JsonFault | undefined {
  if (format !== 'base64') return format === 'json' ? checkJson(text).fault : undefined;
  try {
    atob(text);
    return undefined;
  } catch {
    const at = text.search(/[^\w\s+/=]|_/);
    return { at: at < 0 ? text.length : at, message: 'This is not base64.' };
  }
}

/**
 * Returns the content for a draft without a fault. It keeps what the editor cannot show of the
 * content before: its type, its CRLF line breaks, and that its JSON had no white space.
 */
export function contentOf(
  { format, text }: ValueDraft,
  before: KeyContent | undefined,
): KeyContent {
  const model = before !== undefined && formatOf(before) === format ? before : undefined;
  if (model !== undefined && draftOf(model).text === text) return model;
  const type = typeFor(format, model?.type ?? '');
  if (format === 'base64') return base64Content(type, text);
  if (model !== undefined && isCompact(model)) return textContent(type, compactJson(text));
  const hasCrlf = model?.text?.includes('\r\n') && !/(?<!\r)\n/.test(model.text);
  return textContent(type, hasCrlf ? text.replaceAll('\n', '\r\n') : text);
}

/** Undefined stands for a key that does not exist. */
export function isSameContent(one: KeyContent | undefined, other: KeyContent | undefined): boolean {
  if (one === undefined || other === undefined) return one === other;
  const { bytes, type } = other;
  const isAlike = one.type === type && one.bytes.length === bytes.length;
  return isAlike && one.bytes.every((byte, at) => byte === bytes[at]);
}

/** Lines of 76 characters, as in MIME. */
export function base64Lines(bytes: Uint8Array): string[] {
  return Array.from({ length: Math.ceil(bytes.length / 57) }, (_, line) => {
    return btoa(String.fromCharCode(...bytes.subarray(57 * line, 57 * (line + 1))));
  });
}

/** If there are too many lines, it puts several on one. */
function joinLines(lines: readonly string[], separator: string): string {
  const group = Math.ceil(lines.length / MAX_LINES);
  return lines
    .map((line, at) => (at % group === 0 ? `\n${line}` : separator + line.trimStart()))
    .join('')
    .slice(1);
}

function isCompact(content: KeyContent): boolean {
  const { text = '' } = content;
  return formatOf(content) === 'json' && compactJson(text) === text && !checkJson(text).fault;
}

function typeFor(format: DraftFormat, before: string): string {
  const isKept = SENDABLE_TYPE.test(before) && !MEANS_JSON.test(before) && before !== MAY_BE_JSON;
  return isKept ? before : TYPES[format];
}

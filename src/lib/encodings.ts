// UTF-8 and base64, for code that runs anywhere: neither Buffer nor TextDecoder is needed.
import { frameError } from './bytes.ts';

const BASE64 = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/';
/** It repeats no group, which would overflow the stack after some megabytes. */
const BASE64_FORM = /^[A-Za-z0-9+/]*={0,2}$/;
/** Code units that one call of String.fromCharCode takes: the stack holds its arguments. */
const UNITS_AT_ONCE = 4096;

/** Writes `text` at `at` and returns where it ends. `target` has room for 3 bytes a code unit. */
export function writeUtf8(target: Uint8Array, at: number, text: string): number {
  let end = at;
  for (let place = 0; place < text.length; place++) {
    const unit = text.charCodeAt(place);
    if (unit < 0x80) {
      target[end++] = unit;
      continue;
    }
    const point = text.codePointAt(place) ?? unit;
    if (point < 0x800) {
      target[end++] = 0xc0 | (point >> 6);
    } else if (point < 0x1_0000) {
      target[end++] = 0xe0 | (point >> 12);
      target[end++] = 0x80 | ((point >> 6) & 0x3f);
    } else {
      place++;
      target[end++] = 0xf0 | (point >> 18);
      target[end++] = 0x80 | ((point >> 12) & 0x3f);
      target[end++] = 0x80 | ((point >> 6) & 0x3f);
    }
    target[end++] = 0x80 | (point & 0x3f);
  }
  return end;
}

export function encodeUtf8(text: string): Uint8Array {
  const bytes = new Uint8Array(text.length * 3);
  return bytes.slice(0, writeUtf8(bytes, 0, text));
}

/** Throws ERR_FRAME on bytes that are not UTF-8. */
export function decodeUtf8(bytes: Uint8Array): string {
  const units: number[] = [];
  let text = '';
  let at = 0;
  while (at < bytes.length) {
    const first = bytes[at++] ?? 0;
    if (first < 0x80) {
      units.push(first);
    } else {
      const more = first >= 0xf0 ? 3 : first >= 0xe0 ? 2 : 1;
      let point = first & (0x3f >> more);
      for (let step = 0; step < more; step++) {
        const next = bytes[at++] ?? 0;
        if (next >> 6 !== 2) throw notUtf8();
        point = (point << 6) | (next & 0x3f);
      }
      if (!isPoint(first, point, more)) throw notUtf8();
      if (point < 0x1_0000) units.push(point);
      else units.push(0xd7c0 + (point >> 10), 0xdc00 + (point & 0x3ff));
    }
    if (units.length >= UNITS_AT_ONCE) text += String.fromCharCode(...units.splice(0));
  }
  return text + String.fromCharCode(...units);
}

/** In its shortest form, and no half of a surrogate pair. */
function isPoint(first: number, point: number, more: number): boolean {
  if (first < 0xc2 || first > 0xf4 || point > 0x10_ffff) return false;
  const least = more === 1 ? 0x80 : more === 2 ? 0x800 : 0x1_0000;
  return point >= least && (point < 0xd800 || point > 0xdfff);
}

function notUtf8(): Error {
  return frameError('a text is not UTF-8');
}

export function encodeBase64(bytes: Uint8Array): string {
  const parts: string[] = [];
  for (let at = 0; at < bytes.length; at += 3) {
    const a = bytes[at] ?? 0;
    const b = bytes[at + 1];
    const c = bytes[at + 2];
    const bits = (a << 16) | ((b ?? 0) << 8) | (c ?? 0);
    const last = c === undefined ? '=' : BASE64.charAt(bits & 63);
    const third = b === undefined ? '=' : BASE64.charAt((bits >> 6) & 63);
    parts.push(BASE64.charAt(bits >> 18) + BASE64.charAt((bits >> 12) & 63) + third + last);
  }
  return parts.join('');
}

/** Undefined when `text` is not base64 with its padding. */
export function decodeBase64(text: string): Uint8Array | undefined {
  if (text.length % 4 !== 0 || !BASE64_FORM.test(text)) return undefined;
  const padding = text.endsWith('==') ? 2 : text.endsWith('=') ? 1 : 0;
  const bytes = new Uint8Array((text.length / 4) * 3 - padding);
  let end = 0;
  for (let at = 0; at < text.length; at += 4) {
    let bits = 0;
    for (let place = at; place < at + 4; place++) {
      bits = (bits << 6) | Math.max(0, BASE64.indexOf(text.charAt(place)));
    }
    for (const shift of [16, 8, 0]) if (end < bytes.length) bytes[end++] = bits >> shift;
  }
  return bytes;
}

// Versions as text and as JSON. Control characters in stored text are escaped, so that
// a value cannot send commands to a terminal.

import { isUtf8 } from 'node:buffer';
import { printable } from '../errors.ts';
import { versionJson } from '../http/internal.ts';
import { textStart } from '../lib/clip.ts';
import type { Version } from '../versions/index.ts';
import { jsonLine } from './argument-parser/index.ts';

export const JSON_TYPE = 'application/json';
const MAX_SHOWN = 100;

export function textOf({ content }: Version): string | undefined {
  return content !== undefined && isUtf8(content) ? Buffer.from(content).toString() : undefined;
}

/** The content as it is stored, if it is JSON. Parsing it would round long numbers. */
export function jsonOf(version: Version): string | undefined {
  const text = version.contentType === JSON_TYPE ? textOf(version) : undefined;
  return text !== undefined && isJson(text) ? text.trim().replace(/[\r\n]/g, ' ') : undefined;
}

export function isJson(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

/** The beginning of a value, for a table. */
export function preview(version: Version): string {
  if (version.content === undefined) return '(deleted)';
  const text = jsonOf(version) ?? textOf(version) ?? `(${version.content.length} bytes)`;
  // A slice of a string would keep all of it in memory.
  return text.length > MAX_SHOWN ? `${Buffer.from(textStart(text, MAX_SHOWN))}…` : text;
}

/** One line of JSON, as the paths under /v1 have it. */
/** Says when a temporary version expires. Empty for a permanent one. */
export function lifetimeOf({ expiresAt, lease }: Pick<Version, 'expiresAt' | 'lease'>): string {
  const ends = [expiresAt && new Date(expiresAt).toISOString(), lease && `with lease ${lease}`];
  return ends.filter(Boolean).join(' or ');
}

export function versionLine(version: Version): string {
  return jsonLine(versionJson(version));
}

/** Escapes control characters, but keeps the lines. */
export function printableLines(text: string): string {
  return text.split(/\r?\n/).map(printable).join('\n');
}

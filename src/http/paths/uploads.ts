// Recognises a file that a client has changed on its way. Nearly any text is a valid `.properties`
// file, so a form's boundary would become a key, and joined lines one long value.
import type { IncomingHttpHeaders } from 'node:http';
import type { ConfigFormat } from '../../config/index.ts';
import { badRequest, HttpError } from '../common/index.ts';
import { bodyText, mediaTypeOf } from '../exchange.ts';

const ADVICE = 'send the file itself as the body, as curl --data-binary @FILE does';
const JOINED =
  'the body is one line, but looks like several: curl -d @FILE removes line breaks. Use ' +
  '--data-binary @FILE, or end a single line with a line break';
const COMMENT = /^\s*(#|!|\/\/)/;
/** A second assignment, a comment that would hide the rest, or the line break of a form's field. */
const FURTHER_LINE: ReadonlyMap<ConfigFormat, RegExp> = new Map([
  ['properties', /^[^=]*=.*=|^[^=:]*:.*[=:]|^[^=:#]*[=:].*#|^\s*[^=:\s]+\s+[^=:\s]+\s+\S|%0A/is],
  ['env', /^[^=]*=.*=|\s#|%0A/is],
  ['yaml', /\s#/],
]);

export function refuseForm({ 'content-type': type = '' }: IncomingHttpHeaders): void {
  if (!mediaTypeOf(type).startsWith('multipart/') && !/;\s*boundary=/i.test(type)) return;
  throw new HttpError(415, 'ERR_INVALID_OPTION', `an import takes no form; ${ADVICE}`);
}

/** Returns a warning if the lines of a body may have been joined. Throws if keys would be lost. */
export function checkLineBreaks(
  headers: IncomingHttpHeaders,
  body: Uint8Array,
  { deletes, format }: { readonly format: ConfigFormat; readonly deletes: boolean },
): string[] {
  const isForm = mediaTypeOf(headers['content-type']) === 'application/x-www-form-urlencoded';
  const mayBeJoined = isForm || headers['user-agent']?.startsWith('curl/') === true;
  if (!mayBeJoined || body.includes(0x0a) || body.includes(0x0d)) return [];
  const line = bodyText(body);
  if (COMMENT.test(line)) throw badRequest(JOINED);
  if (FURTHER_LINE.get(format)?.test(line) !== true) return [];
  if (deletes) throw badRequest(JOINED);
  return [JOINED];
}

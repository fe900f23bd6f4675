// Turns a file into text with LF line ends, however an editor or a shell has saved it.
import { isAscii, isUtf8 } from 'node:buffer';
import { countOf, type HeapGuard } from './heap-guard.ts';
import { LineError } from './tree.ts';

/** What `replace` takes for each match while it works. */
const REPLACED_BYTES = 32;
const ADVICE = 'save the file as UTF-8';

export function decodeText(content: string | Uint8Array, heap: HeapGuard): string {
  if (typeof content !== 'string') heap.reserve(content.length * (isAscii(content) ? 1 : 2));
  const decoded = typeof content === 'string' ? content : decodeBytes(Buffer.from(content));
  const returns = countOf('\r', decoded);
  if (returns > 0) heap.reserve(2 * decoded.length + returns * REPLACED_BYTES);
  const text = decoded.replace(/^\ufeff+/, '').replace(/\r\n?/g, '\n');
  if (text.startsWith('```')) throw new LineError(1, 'remove the Markdown fence around the text');
  const at = text.search(/\0|\p{Surrogate}/u);
  if (at === -1) return text;
  throw new LineError(lastLine(text.slice(0, at)), `this is not UTF-8 or UTF-16 text; ${ADVICE}`);
}

/**
 * Java reads a `.properties` file as ISO 8859-1 if it is not UTF-8. Returns undefined for UTF-8,
 * and for what has a byte order mark or may be UTF-16.
 */
export function decodeLatin1(content: string | Uint8Array, heap: HeapGuard): string | undefined {
  if (typeof content === 'string' || isUtf8(content)) return undefined;
  heap.reserve(content.length);
  const text = Buffer.from(content).toString('latin1');
  return /^(\xef\xbb\xbf|\xff\xfe|\xfe\xff)|\0/.test(text) ? undefined : text;
}

/** Without a byte order mark, the zero byte of the first character reveals UTF-16. */
function decodeBytes(bytes: Buffer): string {
  const [first, second] = bytes;
  if (bytes.length % 2 === 0) {
    if ((first === 0xff && second === 0xfe) || second === 0) return bytes.toString('utf16le');
    if ((first === 0xfe && second === 0xff) || first === 0) {
      return bytes.swap16().toString('utf16le');
    }
  }
  const text = bytes.toString();
  if (isUtf8(bytes)) return text;
  // The bytes do not tell which legacy code page was meant.
  const line = lastLine(text.slice(0, text.indexOf('\ufffd')));
  throw new LineError(line, `this is not UTF-8 or UTF-16 text; ${ADVICE}`);
}

function lastLine(text: string): number {
  return 1 + (countOf('\n', text) || countOf('\r', text));
}

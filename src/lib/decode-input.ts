// Turns a file or a request from a user into text. Nothing is guessed: bytes do not tell which code
// page was meant, and a wrong guess would be stored as if it were right.

const NOT_TEXT = 'is not UTF-8, or UTF-16 with a byte order mark; save it as UTF-8';

/**
 * Returns the text without its byte order mark. For other bytes, it throws the result of `refuse`,
 * whose `fault` continues a sentence after the name of the input.
 */
export function decodeInput(
  bytes: Uint8Array,
  refuse: (fault: string, line: number) => Error,
): string {
  const encoding = encodingOf(bytes);
  try {
    const text = new TextDecoder(encoding, { fatal: true }).decode(bytes);
    // UTF-16 without a mark, and UTF-32, would pass as text with NUL characters.
    if (!text.includes('\0')) return text;
  } catch {
    // The refusal below names the line, which this error does not.
  }
  const text = new TextDecoder(encoding).decode(bytes);
  throw refuse(NOT_TEXT, lineAt(text, text.search(/[\0\ufffd]/)));
}

/** The number of the line that has this position, from 1. */
export function lineAt(text: string, position: number): number {
  let line = 1;
  for (const _ of text.slice(0, position).matchAll(/\r\n?|\n/g)) line++;
  return line;
}

/** Node.js decodes arguments, variables and queries itself, and replaces what is not UTF-8. */
export function hasLostBytes(text: string): boolean {
  return text.includes('\ufffd');
}

function encodingOf([first, second]: Uint8Array): string {
  if (first === 0xff && second === 0xfe) return 'utf-16le';
  return first === 0xfe && second === 0xff ? 'utf-16be' : 'utf-8';
}

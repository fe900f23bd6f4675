// Turns a file into text with LF line ends.
import { decodeInput, lineAt } from '../lib/decode-input.ts';
import { LineError } from './tree.ts';

export function decodeText(content: string | Uint8Array): string {
  const refuse = (fault: string, line: number) => new LineError(line, `the file ${fault}`);
  const decoded = typeof content === 'string' ? content : decodeInput(content, refuse);
  const text = decoded.replace(/^\ufeff+/, '').replace(/\r\n?/g, '\n');
  if (text.startsWith('```')) throw new LineError(1, 'remove the Markdown fence around the text');
  const at = text.search(/\0|\p{Surrogate}/u);
  if (at === -1) return text;
  const fault = 'has a NUL character or half a surrogate pair; save it as UTF-8';
  throw refuse(fault, lineAt(text, at));
}

// Adds and removes the white space of JSON, without parsing it.

const MAX_INDENT = 20;
const JSON_TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"?|\{\s*\}|\[\s*\]|[{}[\],:]|[^\s"{}[\],:]+/g;

/** Removes the white space from valid JSON. */
export function compactJson(text: string): string {
  return text.replace(/("[^"\\]*(?:\\.[^"\\]*)*")|\s+/g, '$1');
}

/** Puts each field of JSON on a line. It parses nothing, so long numbers keep their digits. */
export function jsonLines(text: string): string[] {
  const lines = [''];
  let depth = 0;
  const breakLine = () => lines.push('  '.repeat(Math.max(0, Math.min(depth, MAX_INDENT))));
  for (const [token] of text.matchAll(JSON_TOKEN)) {
    if (token === '}' || token === ']') {
      depth--;
      breakLine();
    }
    lines[lines.length - 1] += token === ':' ? ': ' : token;
    if (token === '{' || token === '[') depth++;
    if (token === '{' || token === '[' || token === ',') breakLine();
  }
  return lines;
}

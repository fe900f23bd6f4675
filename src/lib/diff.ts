// Compares two texts line by line, by their longest common subsequence.

/** Beyond this many pairs of lines, the differing middle is shown as replaced as a whole. */
const MAX_PAIRS = 4_000_000;
const MAX_INDENT = 20;
const JSON_TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"?|\{\s*\}|\[\s*\]|[{}[\],:]|[^\s"{}[\],:]+/g;

export type DiffLine = readonly [mark: ' ' | '-' | '+', text: string];

export function diffLines(before: readonly string[], after: readonly string[]): DiffLine[] {
  const shorter = Math.min(before.length, after.length);
  let head = 0;
  let tail = 0;
  while (head < shorter && before[head] === after[head]) head++;
  while (head + tail < shorter && before.at(-1 - tail) === after.at(-1 - tail)) tail++;
  const middle = (lines: readonly string[]) => lines.slice(head, lines.length - tail);
  return [
    ...marked(' ', before.slice(0, head)),
    ...diffMiddle(middle(before), middle(after)),
    ...marked(' ', before.slice(before.length - tail)),
  ];
}

function diffMiddle(before: readonly string[], after: readonly string[]): DiffLine[] {
  const lines: DiffLine[] = [];
  let row = 0;
  let column = 0;
  if (before.length * after.length <= MAX_PAIRS) {
    const common = commonLengths(before, after);
    while (row < before.length && column < after.length) {
      if (before[row] === after[column]) {
        lines.push([' ', before[row++] ?? '']);
        column++;
      } else if (common(row + 1, column) >= common(row, column + 1)) {
        lines.push(['-', before[row++] ?? '']);
      } else lines.push(['+', after[column++] ?? '']);
    }
  }
  return [...lines, ...marked('-', before.slice(row)), ...marked('+', after.slice(column))];
}

/** Returns the length of the longest common subsequence from any pair of lines on. */
function commonLengths(
  before: readonly string[],
  after: readonly string[],
): (row: number, column: number) => number {
  const width = after.length + 1;
  const lengths = new Uint16Array((before.length + 1) * width);
  const common = (row: number, column: number) => lengths[row * width + column] ?? 0;
  for (let row = before.length - 1; row >= 0; row--) {
    for (let column = after.length - 1; column >= 0; column--) {
      lengths[row * width + column] =
        before[row] === after[column]
          ? common(row + 1, column + 1) + 1
          : Math.max(common(row + 1, column), common(row, column + 1));
    }
  }
  return common;
}

function marked(mark: DiffLine[0], lines: readonly string[]): DiffLine[] {
  return lines.map((line) => [mark, line]);
}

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

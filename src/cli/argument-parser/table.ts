// Tables for people, and lines of JSON. Control characters are escaped, so that stored text cannot
// send commands to a terminal.
import { printable } from '../../errors.ts';

const BLOCK_ROWS = 1000;

type TableCells = readonly (string | number)[];

/** `widths` has the least width of each column, and is updated. */
export function table(rows: readonly TableCells[], widths: number[] = []): string {
  const cells = rows.map((row) => row.map((cell) => printable(String(cell))));
  for (const row of cells) {
    for (const [at, cell] of row.entries()) widths[at] = Math.max(widths[at] ?? 0, cell.length);
  }
  const lineOf = (row: readonly string[]) => row.map((cell, at) => cell.padEnd(widths[at] ?? 0));
  return cells.map((row) => lineOf(row).join('  ').trimEnd()).join('\n');
}

/** Prints a table of any length in blocks. A column widens when a later block needs that. */
export async function printTable(
  print: (text: string) => Promise<void>,
  rows: Iterable<TableCells> | AsyncIterable<TableCells>,
): Promise<void> {
  const block: TableCells[] = [];
  const widths: number[] = [];
  for await (const row of rows) {
    if (block.push(row) === BLOCK_ROWS) await print(`${table(block.splice(0), widths)}\n`);
  }
  if (block.length > 0) await print(`${table(block, widths)}\n`);
}

/** JSON allows some control characters in strings. Tabs and line ends can only be outside them. */
export function jsonLine(json: string): string {
  return `${printable(json.replace(/[\t\r\n]/g, ' '))}\n`;
}

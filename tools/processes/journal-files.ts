// Each process of a run appends lines of JSON to a journal of its own. It uses nothing from src.
import { appendFileSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

/** The line survives if the process is killed afterwards. */
export function appendLine<Line>(folder: string, process: string, line: Line): void {
  appendFileSync(join(folder, `${process}.journal`), `${JSON.stringify(line)}\n`);
}

/** Keeps the order within each journal, and leaves out a last line that was cut off. */
export function readLines<Line>(folder: string): readonly Line[] {
  return readdirSync(folder)
    .filter((name) => name.endsWith('.journal'))
    .flatMap((name) => readFileSync(join(folder, name), 'utf8').split('\n').slice(0, -1))
    .map((line) => JSON.parse(line));
}

// Each process of a run appends lines of JSON to a journal of its own. It uses nothing from src.
import { appendFileSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

/** `atMs` is from the wall clock, which all processes share. */
export type Stamped<Entry> = Entry & { readonly process: string; readonly atMs: number };

/** A line survives if the process is killed after writing it. */
export function journalOf<Entry>(folder: string, process: string): (entry: Entry) => void {
  return (entry) => {
    const line = JSON.stringify({ ...entry, process, atMs: Date.now() });
    appendFileSync(join(folder, `${process}.journal`), `${line}\n`);
  };
}

/** Keeps the order within each journal, and leaves out a last line that was cut off. */
export function readLines<Entry>(folder: string): readonly Stamped<Entry>[] {
  return readdirSync(folder)
    .filter((name) => name.endsWith('.journal'))
    .flatMap((name) => readFileSync(join(folder, name), 'utf8').split('\n').slice(0, -1))
    .map((line) => JSON.parse(line));
}

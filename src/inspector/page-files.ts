// Loads the page's static files from the build output.
import { readFile } from 'node:fs/promises';

export interface PageFile {
  readonly type: string;
  readonly text: string;
}

const TYPES: Readonly<Record<string, string>> = {
  'index.html': 'text/html; charset=utf-8',
  'page.css': 'text/css; charset=utf-8',
  'playground.html': 'text/html; charset=utf-8',
  'playground.js': 'text/javascript; charset=utf-8',
  'page.js': 'text/javascript; charset=utf-8',
};

/** The same folder for the built handler, and for the sources in a checkout. */
const FOLDER = '../../dist/inspector/page/';

export class PageFiles {
  readonly #read = new Map<string, PageFile>();

  /** Returns undefined if the page has no such file. Rejects if it is missing on disk. */
  async find(name: string): Promise<PageFile | undefined> {
    const type = Object.hasOwn(TYPES, name) ? TYPES[name] : undefined;
    if (type === undefined) return undefined;
    const known = this.#read.get(name);
    if (known !== undefined) return known;
    const file = { type, text: await readFile(new URL(FOLDER + name, import.meta.url), 'utf8') };
    this.#read.set(name, file);
    return file;
  }
}

// Loads the page's static files when they are first requested.
import type { MachineDataAccess } from './messages.ts';

export interface PageFile {
  readonly type: string;
  readonly text: string;
}

/** They are in the document, because a visitor who is not an admin gets no event stream. */
export interface PageAttributes {
  /** The path of `/v1/` if the page may edit, absolute or relative to the page. */
  readonly api: string | undefined;
  readonly machines: MachineDataAccess | undefined;
}

const TYPES: Readonly<Record<string, string>> = {
  'index.html': 'text/html; charset=utf-8',
  'page.css': 'text/css; charset=utf-8',
  'editor.css': 'text/css; charset=utf-8',
  'machines.css': 'text/css; charset=utf-8',
  'playground.html': 'text/html; charset=utf-8',
  'playground.js': 'text/javascript; charset=utf-8',
  'page.js': 'text/javascript; charset=utf-8',
};

export class PageFiles {
  readonly #read = new Map<string, PageFile>();
  readonly #attributes: PageAttributes;

  constructor(attributes: PageAttributes) {
    this.#attributes = attributes;
  }

  /** Returns undefined if the page has no such file. Rejects if it is missing on disk. */
  async find(name: string): Promise<PageFile | undefined> {
    const type = Object.hasOwn(TYPES, name) ? TYPES[name] : undefined;
    if (type === undefined) return undefined;
    const known = this.#read.get(name);
    if (known !== undefined) return known;
    const { readPageFile } = await import('./read-page-file.ts');
    const text = await readPageFile(name);
    const file = { type, text: name === 'index.html' ? this.#withAttributes(text) : text };
    this.#read.set(name, file);
    return file;
  }

  #withAttributes(html: string): string {
    const attributes = Object.entries(this.#attributes).map(([name, value]) =>
      value === undefined ? '' : ` data-${name}="${encodeURIComponent(value)}"`,
    );
    return html.replace('<main', `<main${attributes.join('')}`);
  }
}

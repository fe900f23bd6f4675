// Loads the page's static files when they are first requested.

export interface PageFile {
  readonly type: string;
  readonly text: string;
}

const TYPES: Readonly<Record<string, string>> = {
  'index.html': 'text/html; charset=utf-8',
  'page.css': 'text/css; charset=utf-8',
  'editor.css': 'text/css; charset=utf-8',
  'playground.html': 'text/html; charset=utf-8',
  'playground.js': 'text/javascript; charset=utf-8',
  'page.js': 'text/javascript; charset=utf-8',
};

export class PageFiles {
  readonly #read = new Map<string, PageFile>();
  readonly #api: string | undefined;

  /** `api` is the path of `/v1/` if the page may edit, absolute or relative to the page. */
  constructor(api: string | undefined) {
    this.#api = api;
  }

  /** Returns undefined if the page has no such file. Rejects if it is missing on disk. */
  async find(name: string): Promise<PageFile | undefined> {
    const type = Object.hasOwn(TYPES, name) ? TYPES[name] : undefined;
    if (type === undefined) return undefined;
    const known = this.#read.get(name);
    if (known !== undefined) return known;
    const { readPageFile } = await import('./read-page-file.ts');
    const text = await readPageFile(name);
    const file = { type, text: name === 'index.html' ? this.#withApi(text) : text };
    this.#read.set(name, file);
    return file;
  }

  /** It is in the document, because a visitor who is not an admin gets no event stream. */
  #withApi(html: string): string {
    if (this.#api === undefined) return html;
    return html.replace('<main', `<main data-api="${encodeURIComponent(this.#api)}"`);
  }
}

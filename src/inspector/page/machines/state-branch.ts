// A value in the tree of a state: one page of its parts, and those of them that are unfolded.
import { checkJson } from '../../../lib/json-syntax.ts';
import type { ApiError } from '../edit/send-request.ts';
import type { DataQuery, MachineApi, SeenEntry, SeenPage } from './machine-api.ts';
import { Pager } from './pager.ts';
import { pathTo, stepOfText } from './typed-values.ts';

export interface TreeSearch {
  readonly text: string;
  /** The name of an index. Empty: the keys are searched. */
  readonly index: string;
  /** `prefix`, `equals`, `gte` or `lte`. */
  readonly match: string;
  readonly isReversed: boolean;
}

export const NO_SEARCH: TreeSearch = { text: '', index: '', match: 'prefix', isReversed: false };
const PAGE_ENTRIES = 25;
/** A request searches up to 20,000 keys. */
const MAX_REQUESTS = 100;

export class StateBranch extends Pager<SeenPage> {
  readonly path: string;
  /** By path. */
  readonly unfolded: Map<string, StateBranch> = new Map();
  readonly #branchAt: (path: string) => StateBranch;

  constructor(api: MachineApi, path: string, search: TreeSearch, onChange: () => void) {
    super((cursor, isWanted) => readPage(api, path, search, cursor, isWanted), onChange);
    this.path = path;
    this.#branchAt = (part) => new StateBranch(api, part, NO_SEARCH, onChange);
  }

  async toggle(path: string): Promise<void> {
    if (this.unfolded.has(path)) return this.#fold(path);
    const branch = this.#branchAt(path);
    this.unfolded.set(path, branch);
    await branch.reload();
  }

  override async reload(): Promise<void> {
    await super.reload();
    for (const branch of [...this.unfolded.values()]) await branch.reload();
  }

  override close(): void {
    super.close();
    for (const path of [...this.unfolded.keys()]) this.#fold(path);
  }

  protected override turned(): void {
    const shown = new Set(this.page?.entries?.map(({ path }) => path));
    for (const path of [...this.unfolded.keys()]) if (!shown.has(path)) this.#fold(path);
  }

  #fold(path: string): void {
    this.unfolded.get(path)?.close();
    this.unfolded.delete(path);
  }
}

/** A member's page may be empty before the end, so this reads on until it has found something. */
async function readPage(
  api: MachineApi,
  path: string,
  search: TreeSearch,
  cursor: string | undefined,
  isWanted: () => boolean,
): Promise<SeenPage> {
  const query = { path, ...queryOf(search) };
  let page = await api.state({ ...query, cursor, limit: PAGE_ENTRIES });
  const isScan = query.prefix !== undefined && search.index === '' && page.sorted !== true;
  // A whole key is found at once, also in an object whose keys cannot be listed.
  const exact = isScan && cursor === undefined ? await entryAt(api, path, search.text) : undefined;
  const others = ({ entries = [] }: SeenPage) =>
    entries.filter(({ key }) => !isScan || key !== search.text);
  if (page.entries === undefined && exact === undefined) return page;
  const entries = [...(exact ? [exact] : []), ...others(page)];
  for (let requests = 1; requests < MAX_REQUESTS && isWanted(); requests++) {
    if (page.next === undefined || exact !== undefined || entries.length >= PAGE_ENTRIES) break;
    page = await api.state({ ...query, cursor: page.next, limit: PAGE_ENTRIES - entries.length });
    entries.push(...others(page));
  }
  return { ...page, entries };
}

function queryOf({ index, isReversed, match, text }: TreeSearch): DataQuery & { prefix?: string } {
  const order = { index: index || undefined, reverse: isReversed ? '' : undefined };
  if (text === '') return order;
  if (match === 'prefix') return { ...order, prefix: text };
  const isJson = index !== '' && checkJson(text).fault === undefined;
  return { ...order, [match]: isJson ? text : JSON.stringify(text) };
}

async function entryAt(api: MachineApi, path: string, key: string): Promise<SeenEntry | undefined> {
  try {
    const {
      entries: _,
      piece: __,
      ...value
    } = await api.state({
      path: pathTo(path, stepOfText(key)),
      limit: 1,
    });
    return { ...value, key };
  } catch (error) {
    const { code, message } = error as ApiError;
    if (code === 'ERR_CONDITION') return undefined;
    if (code === 'ERR_COMMAND_TOO_LARGE') return { key, type: 'unread', partial: message };
    throw error;
  }
}

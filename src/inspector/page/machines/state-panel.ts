// The state of a machine as a tree, with similar objects in columns. A link makes a part the root,
// which can then be searched.

import { live } from 'lit-html/directives/live.js';
import { repeat } from 'lit-html/directives/repeat.js';
import { printable } from '../../../errors.ts';
import { clip } from '../../../lib/clip.ts';
import { visibleName } from '../../../lib/visible.ts';
import { checkbox, selectField } from '../edit/text-field.ts';
import { typedIn } from '../edit/value-field.ts';
import { html, type TemplateResult } from '../html.ts';
import { type Columns, columnsOf } from './columns.ts';
import type { SeenEntry, SeenPage } from './machine-api.ts';
import { type MachinePanel, machineLink, type PanelParts } from './machine-panel.ts';
import { StateBranch, type TreeSearch } from './state-branch.ts';
import { hasParts, keyOfStep } from './typed-values.ts';
import {
  omittedFields,
  pagerButtons,
  pagerStatus,
  typeText,
  valueBlock,
  valueLine,
} from './value-views.ts';

/** Deeper parts are reached by their links, because each level takes room on a phone. */
const MAX_LEVELS = 6;
const MAX_CRUMBS = 6;
const MAX_KEY = 120;
const MATCHES = [
  ['prefix', 'begins with'],
  ['equals', 'equals'],
  ['gte', 'is at least'],
  ['lte', 'is at most'],
] as const;
const AS_JSON =
  'A number or other JSON is searched as that. To search for a text, put it in quotes.';
/** The page is drawn twice a second, and its values are parsed once. */
const columnsOfPages = new WeakMap<SeenPage, Columns | undefined>();

export class StatePanel implements MachinePanel {
  readonly pager: StateBranch;
  readonly #parts: PanelParts;
  readonly #search: TreeSearch;
  /** The search that is being typed. */
  #draft: TreeSearch;
  /** The last page that was read, which keeps the form in view while the next search runs. */
  #shape: SeenPage | undefined;

  constructor(parts: PanelParts, previous: MachinePanel | undefined) {
    const { api, place, redraw } = parts;
    this.#parts = parts;
    this.#search = {
      text: place.get('find') ?? '',
      index: place.get('index') ?? '',
      match: MATCHES.find(([name]) => name === place.get('match'))?.[0] ?? 'prefix',
      isReversed: place.has('reverse'),
    };
    this.#draft = this.#search;
    this.pager = new StateBranch(api, place.get('path') ?? '', this.#search, redraw);
    const isSameValue =
      previous instanceof StatePanel &&
      previous.pager.path === this.pager.path &&
      previous.#parts.api.name === api.name;
    if (isSameValue) this.#shape = previous.#shape;
  }

  render(): TemplateResult {
    const { page } = this.pager;
    this.#shape = page ?? this.#shape;
    return html`<div class="path">${this.#breadcrumbs()}${this.#tools()}</div>
      ${this.#form()}${pagerStatus(this.pager)}${page && this.#contents(page)}`;
  }

  #linkTo(path: string, more = {}): string {
    return machineLink(this.#parts.api.name, { path, ...more });
  }

  #breadcrumbs(): TemplateResult {
    const steps = this.pager.path.split('/').filter((step) => step !== '');
    const first = Math.max(0, steps.length - MAX_CRUMBS);
    const crumb = (text: string, length: number) =>
      length === steps.length
        ? text
        : html`<a href=${this.#linkTo(steps.slice(0, length).join('/'))}>${text}</a>`;
    const shown = steps.slice(first).map((step, at) => {
      return html` / ${crumb(keyText(keyOfStep(step)), first + at + 1)}`;
    });
    const root = crumb(printable(this.#parts.api.name), 0);
    return html`<div><strong class="here" tabindex="-1">${root}${first > 0 ? ' / …' : ''}${shown}
      </strong> <span class="soft">${this.#shape && typeText(this.#shape)}</span></div>`;
  }

  #tools(): TemplateResult | '' {
    const { actions } = this.#parts;
    const { page, path } = this.pager;
    if (actions === undefined || page === undefined) return '';
    const isWhole = path !== '' && page.value !== undefined;
    const button = (label: string, kind: 'set' | 'delete' | 'add', isShown: boolean) =>
      html`<button ?hidden=${!isShown}
        @click=${() => actions.patch({ kind, path, guard: page.guard })}>${label}</button>`;
    return html`<span class="tools">${button('Add', 'add', hasParts(page.type))}
      ${button('Edit', 'set', isWhole)}${button('Delete', 'delete', isWhole)}</span>`;
  }

  #form(): TemplateResult | '' {
    const { indexes = [], sorted = false, type = '' } = this.#shape ?? {};
    if (!hasParts(type)) return '';
    const { index, isReversed, text } = this.#draft;
    const isOrdered = sorted || index !== '';
    const matches = MATCHES.filter(([name]) => name !== 'equals' || index !== '');
    const isOffered = isOrdered && matches.some(([name]) => name === this.#draft.match);
    const match = isOffered ? this.#draft.match : 'prefix';
    const set = (change: Partial<TreeSearch>) => {
      this.#draft = { ...this.#draft, ...change };
      this.#parts.redraw();
    };
    const submit = (event: Event) => {
      event.preventDefault();
      const reverse = isOrdered && isReversed ? '1' : '';
      const before = location.hash;
      location.hash = this.#linkTo(this.pager.path, { index, match, find: text, reverse });
      if (location.hash === before) void this.pager.reload();
    };
    const fields = [['', 'key'] as const, ...indexes.map(({ name }) => [name, name] as const)];
    const searchBy = selectField('Search by', fields, index, (index) => set({ index }));
    return html`<form class="search" role="search" @submit=${submit}>
      ${indexes.length > 0 ? searchBy : ''}
      ${isOrdered ? selectField('Match', matches, match, (match) => set({ match })) : ''}
      <input type="search" aria-label="Search for" spellcheck="false" autocapitalize="off"
        placeholder=${index === '' ? 'A key, or its beginning' : 'A value'} .value=${live(text)}
        @input=${(event: Event) => set({ text: typedIn(event) })}>
      <button>Search</button>
      ${isOrdered ? checkbox('Reverse', isReversed, (isReversed) => set({ isReversed })) : ''}
      </form>${index !== '' && match !== 'prefix' ? html`<p class="soft">${AS_JSON}</p>` : ''}`;
  }

  #contents(page: SeenPage): TemplateResult {
    const { partial, piece, size, type, value } = page;
    // That a large collection is not shown whole goes without saying.
    const isTold = partial !== undefined && type !== 'LargeMap' && this.pager.path !== '';
    const isUnlisted = hasParts(type) && size === undefined;
    const note = html`<p class="soft">Shown in part: ${printable(partial ?? '')}.</p>`;
    const text = piece ?? value;
    const body = hasParts(type)
      ? this.#tree(this.pager, 1)
      : html`${text === undefined ? '' : valueBlock(text, piece === undefined)}
        ${pagerButtons(this.pager)}`;
    return html`${isTold || isUnlisted ? note : ''}${body}`;
  }

  #tree(branch: StateBranch, level: number): TemplateResult {
    const { entries = [], next, partial, size } = branch.page ?? {};
    const isSearch = level === 1 && this.#search.text + this.#search.index !== '';
    const none = next === undefined ? 'Nothing was found.' : 'Nothing was found so far.';
    const unlisted = level === 1 ? '' : printable(partial ?? '');
    const empty = isSearch || next ? none : size === undefined ? unlisted : 'It is empty.';
    const row = (entry: SeenEntry) => this.#row(branch, entry, level);
    const columns = branch.page && columnsOfPage(branch.page);
    const list = columns
      ? this.#table(branch, columns, level)
      : html`<ul class="tree" aria-busy=${branch.isLoading}>${repeat(entries, identity, row)}</ul>`;
    return html`${list}${entries.length === 0 ? html`<p class="soft">${empty}</p>` : ''}
      ${pagerButtons(branch, level === 1 ? '' : branch.path)}`;
  }

  #table(parent: StateBranch, { names, omitted, rows }: Columns, level: number): TemplateResult {
    const row = (entry: SeenEntry, at: number) => {
      const { fold, name, parts, tools } = this.#piecesOf(parent, entry, level);
      const cells =
        rows[at]?.map((text, column) => html`<td data-name=${names[column]}>${text}</td>`) ??
        html`<td colspan=${names.length}><span class="soft">${typeText(entry)}</span>
          ${valueLine(entry)}</td>`;
      return html`<tr><th scope="row"><div>${fold}${name}</div></th>${cells}
        <td class="row-end">${tools}</td></tr>
        ${parts && html`<tr class="parts"><td colspan=${names.length + 2}>${parts}</td></tr>`}`;
    };
    return html`<div class="tree" aria-busy=${parent.isLoading}><div class="scrolls">
      <table class="rows"><thead><tr><th scope="col">Key</th>
      ${names.map((name) => html`<th scope="col">${name}</th>`)}<td></td></tr></thead>
      <tbody>${repeat(parent.page?.entries ?? [], identity, row)}</tbody></table></div>
      ${omittedFields(omitted, 'Unfold a row to see all of its fields.')}</div>`;
  }

  #row(parent: StateBranch, entry: SeenEntry, level: number): TemplateResult {
    const { fold, name, parts, tools } = this.#piecesOf(parent, entry, level);
    return html`<li><div class="entry">${fold}
      <span class="name">${name} <span class="soft">${typeText(entry)}</span></span>
      <span class="value">${parts ? '' : valueLine(entry)}</span>${tools}</div>${parts}</li>`;
  }

  /** What an entry has both in a list and in a table. `parts` is undefined while it is folded. */
  #piecesOf(parent: StateBranch, entry: SeenEntry, level: number) {
    const { key, path, type } = entry;
    const branch = path === undefined ? undefined : parent.unfolded.get(path);
    const isReachable = path !== undefined && type !== 'unread';
    const toggle = () => {
      void parent.toggle(path ?? '');
      this.#parts.redraw();
    };
    const folder = html`<button class="fold" aria-label="Parts of ${path}"
      aria-expanded=${branch !== undefined} @click=${toggle}></button>`;
    const name = keyText(key);
    const canUnfold = isReachable && hasParts(type) && level < MAX_LEVELS;
    return {
      fold: canUnfold ? folder : html`<b class="fold"></b>`,
      name: isReachable ? html`<a href=${this.#linkTo(path)}>${name}</a>` : name,
      tools: isReachable ? this.#rowTools(path, entry, parent) : '',
      parts: branch && html`${pagerStatus(branch)}${branch.page && this.#tree(branch, level + 1)}`,
    };
  }

  #rowTools(path: string, { guard, type }: SeenEntry, parent: StateBranch): TemplateResult | '' {
    const { actions } = this.#parts;
    if (actions === undefined || type === 'LargeMap' || type === 'unsaved') return '';
    // The value of a set's item is its key, so it can only be deleted.
    return html`<span class="row-tools"><button aria-label="Edit ${path}"
      ?hidden=${parent.page?.type === 'Set'}
      @click=${() => actions.patch({ kind: 'set', path, guard })}
      >Edit</button><button class="removal" aria-label="Delete ${path}"
      @click=${() => actions.patch({ kind: 'delete', path, guard })}>Delete</button></span>`;
  }
}

function identity({ path }: SeenEntry, at: number): string | number {
  return path ?? at;
}

function columnsOfPage(page: SeenPage): Columns | undefined {
  if (!columnsOfPages.has(page)) {
    const { entries = [], type } = page;
    // An object with one field is not a collection, and the key of a set's item is its value.
    const isTable = type !== 'Set' && (type !== 'object' || entries.length > 1);
    const values = entries.map(({ value = 'null' }) => JSON.parse(value));
    columnsOfPages.set(page, isTable ? columnsOf(values) : undefined);
  }
  return columnsOfPages.get(page);
}

/** A key that is empty, or has white space at an end, is put in quotes. */
function keyText(key: string): string {
  return visibleName(clip(/^$|^\s|\s$/.test(key) ? `"${key}"` : key, MAX_KEY));
}

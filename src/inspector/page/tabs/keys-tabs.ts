// The tabs for keys and locks. The URL's fragment holds what they show, so a link restores it.

import { guard } from 'lit-html/directives/guard.js';
import { printable } from '../../../errors.ts';
import { visibleName } from '../../../lib/visible.ts';
import type {
  ClaimSample,
  KeysView,
  LocksView,
  TruncatedList,
  VersionSample,
} from '../../messages.ts';
import type { ViewLoader } from '../data/view-loader.ts';
import { count, dateAndTime } from '../format.ts';
import { html, type TemplateResult } from '../html.ts';
import { fragment, linkTo } from '../settings.ts';
import { rest, table } from '../table.ts';
import { keyPage, preview } from './key-page.ts';
import type { Tab } from './tabs.ts';

const HIDDEN = 'Values are hidden. The option showValues of the host shows them.';

/** What the editor adds to the views of keys. */
export interface EditControls {
  /** `hasFailed` is true if an error is shown in place of the view. */
  readonly tools: (view: KeysView | LocksView | undefined, hasFailed: boolean) => TemplateResult;
  /** The keys of this namespace whose present values some reader ignores. */
  readonly ignoredKeys: readonly string[];
  readonly versionAction: ((version: VersionSample) => TemplateResult) | undefined;
}

/** Only the tab that is open loads anything. While the editor shows the keys, theirs is empty. */
export function keysTabs(
  loader: ViewLoader,
  redraw: () => void,
  isEditing = false,
): readonly Tab[] {
  return ['Keys', 'Locks'].map((title) => {
    const isOpen = fragment().get('tab') === title && !(isEditing && title === 'Keys');
    return { title, alarms: 0, body: isOpen ? browser(title, loader, redraw) : html`` };
  });
}

export function browser(
  tab: string,
  loader: ViewLoader,
  redraw: () => void,
  controls?: EditControls,
): TemplateResult {
  const place = fragment();
  const { error, view } = loader.read(`${tab.toLowerCase()}.json?${place}`);
  const field = (name: string, label: string, hint: string) => {
    const type = ({ target }: Event) => {
      const { value } = target as HTMLInputElement;
      history.replaceState(undefined, '', linkTo({ [name]: value, after: undefined }));
      redraw();
    };
    return html`<input type="search" aria-label=${label} placeholder=${hint} spellcheck="false"
      autocapitalize="off" ?hidden=${place.has('key')} .value=${place.get(name) ?? ''}
      @input=${type}>`;
  };
  const loaded = () =>
    view && html`${contents(view, place, controls)}${byName(view, place)}${footer(view, place)}`;
  // The page is drawn twice a second, but a view changes only when it has been loaded again.
  return html`<section class="feed browser"><div class="path">${breadcrumbs(tab, place)}
    ${field('search', 'Search', 'Search in names')}${field('prefix', 'Prefix', 'Only this prefix')}
    </div>${controls?.tools(view, view === undefined && error !== undefined)}
    ${error === undefined ? '' : html`<p class="alarm">${error}</p>`}
    ${guard([view, JSON.stringify(controls?.ignoredKeys)], loaded)}</section>`;
}

function breadcrumbs(tab: string, place: URLSearchParams): TemplateResult {
  const namespace = place.get('namespace');
  const key = place.get('key');
  if (tab === 'Locks') return html`<strong>Locks in use</strong>`;
  if (namespace === null) return html`<strong>Namespaces</strong>`;
  const parent = key === null ? visibleName(namespace) : keysLink(namespace, { namespace });
  return html`<strong>${keysLink('Namespaces', {})} / ${parent}
    ${key === null ? '' : `/ ${visibleName(key)}`}</strong>`;
}

export function keysLink(text: string, place: Readonly<Record<string, string>>): TemplateResult {
  const target = new URLSearchParams({ tab: 'Keys', ...place });
  return html`<a href="#${target}">${visibleName(text)}</a>`;
}

/** No list has a deleted key, or a namespace without keys, but both have a past. */
function byName(view: KeysView | LocksView, place: URLSearchParams): TemplateResult | '' {
  const name = place.get('search') ?? place.get('prefix');
  if (!name || place.has('after')) return '';
  if (view.view === 'keys' && !view.items.some(({ key }) => key === name)) {
    const key = keysLink(name, { namespace: place.get('namespace') ?? '', key: name });
    return html`<p>If it was deleted, see the history of ${key}.</p>`;
  }
  if (view.view !== 'namespaces' || view.items.some((one) => one.name === name)) return '';
  return html`<p>If all its keys were deleted, open ${keysLink(name, { namespace: name })}.</p>`;
}

function contents(
  view: KeysView | LocksView,
  place: URLSearchParams,
  controls?: EditControls,
): TemplateResult {
  if (view.view === 'key') return keyPage(view, controls?.versionAction);
  if (view.items.length === 0 && view.next !== undefined) {
    return html`<p>Nothing was found so far. The search continues on the next page.</p>`;
  }
  if (view.items.length === 0) return html`<p>No ${view.view} were found.</p>`;
  if (view.view === 'namespaces') {
    const rows = view.items.map(({ keys, name }) => [
      keysLink(name, { namespace: name }),
      count(keys),
    ]);
    return table(['Namespace', 'Keys'], rows);
  }
  if (view.view === 'locks') {
    const rows = view.items.map(({ holders, name, permits, waiters }) => {
      const title = `${printable(name)}${permits > 1 ? ` (${count(permits)} permits)` : ''}`;
      return [title, claims(holders), claims(waiters)];
    });
    return table(['Lock', 'Held by', 'Waiting, in order'], rows);
  }
  const namespace = place.get('namespace') ?? '';
  const rows = view.items.map((one) => {
    const { atMs, by, key, revision, version } = one;
    const link = keysLink(key, { namespace, key });
    const isIgnored = controls?.ignoredKeys.includes(key);
    const name = isIgnored ? html`${link} <span class="alarm">ignored by readers</span>` : link;
    return [name, preview(one), `${version}`, `${revision}`, dateAndTime(atMs), by];
  });
  return table(['Key', 'Value', 'Version', 'Revision', 'Written', 'By'], rows);
}

function claims(list: TruncatedList<ClaimSample>): TemplateResult {
  return html`${list.shown.map(({ about, isEvicted, lease, token }) => {
    const details = [`lease ${lease}`, token && `token ${token}`, isEvicted && 'evicted'];
    return html`<div>${printable(about)}
      <span class="soft">${details.filter(Boolean).join(', ')}</span></div>`;
  })}${rest([list])}`;
}

function footer(view: KeysView | LocksView, place: URLSearchParams): TemplateResult {
  const { next, revision } = view;
  const isHidden = 'showsValues' in view && !view.showsValues;
  const state = revision === undefined ? '' : `This member is at revision ${count(revision)}.`;
  return html`<p class="path"><span class="soft">${state} ${isHidden ? HIDDEN : ''}</span>
    ${place.has('after') ? html`<a href=${linkTo({ after: undefined })}>First page</a>` : ''}
    ${next === undefined ? '' : html`<a href=${linkTo({ after: next })}>Next page</a>`}</p>`;
}

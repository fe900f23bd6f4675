// The tab that lists who has changed which keys, in one namespace or in all.
import { visibleName } from '../../../lib/visible.ts';
import type { RecentChange, RecentChanges } from '../../messages.ts';
import { listChanges } from '../data/list-changes.ts';
import { inspectorViews, type LoadView, type ViewLoader } from '../data/view-loader.ts';
import { count, dateAndTime } from '../format.ts';
import { html, type TemplateResult } from '../html.ts';
import { fragment, linkTo } from '../settings.ts';
import { table } from '../table.ts';
import { keysLink } from './keys-tabs.ts';
import type { Tab } from './tabs.ts';

type ReadChanges = (namespace: string, revision: number | undefined) => Promise<RecentChanges>;
type ChangeAction = (namespace: string, undoRevision: number) => TemplateResult | '';

export const SHARED_REVISION: string =
  'Changes from another site can share a revision, because they arrive together. An undo takes ' +
  'back all changes with that revision in its namespace.';

export function changesViews(read: ReadChanges): LoadView<RecentChanges> {
  return (query) => {
    const place = new URLSearchParams(query);
    const from = Number(place.get('after')) || undefined;
    return listChanges((revision) => read(place.get('namespace') ?? '', revision), from).then(
      (view) => ({ view }),
      ({ message }: Error) => ({ error: message }),
    );
  };
}

/** Reads from the inspector itself, for a page without the editor. */
export function inspectorChanges(token: () => string): LoadView<RecentChanges> {
  return changesViews(async (namespace, revision) => {
    const query = new URLSearchParams({ namespace, revision: `${revision ?? ''}` });
    const { error, view } = await inspectorViews<RecentChanges>(token)(`changes.json?${query}`);
    if (view === undefined) throw new Error(error);
    return view;
  });
}

export function changesTab(loader: ViewLoader<RecentChanges>, action?: ChangeAction): Tab {
  const tab = { title: 'Changes', alarms: 0, body: html`` };
  const place = fragment();
  if (place.get('tab') !== tab.title) return tab;
  const { error, view } = loader.read(`${place}`);
  const only = place.get('namespace') ?? '';
  const title = only ? html`<a href="#tab=Changes">All changes</a> / ${only}` : 'All changes';
  const { compactedRevision, next } = view ?? {};
  const gone =
    compactedRevision && `Changes up to revision ${compactedRevision} are no longer stored.`;
  const body = html`<section class="feed browser"><p class="path"><strong>${title}</strong></p>
    ${error === undefined ? '' : html`<p class="alarm">${error}</p>`}
    ${view && changeTable(view, only, action)}<p class="path"><span class="soft">${gone}</span>
    ${place.has('after') ? html`<a href=${linkTo({ after: undefined })}>Latest changes</a>` : ''}
    ${next === undefined ? '' : html`<a href=${linkTo({ after: `${next}` })}>Earlier changes</a>`}
    </p></section>`;
  return { ...tab, body };
}

function changeTable(
  { changes }: RecentChanges,
  only: string,
  action?: ChangeAction,
): TemplateResult {
  if (changes.length === 0) return html`<p>No changes were found.</p>`;
  const rows = changes.map((change) => {
    const { createdAt, createdBy, namespace = only, reason = '', revision, undoRevision } = change;
    return [
      dateAndTime(createdAt),
      createdBy,
      html`<a href=${linkTo({ namespace, after: undefined })}>${visibleName(namespace)}</a>`,
      keysOf(change, namespace),
      reason,
      `${revision}`,
      ...(action ? [action(namespace, undoRevision)] : []),
    ];
  });
  const head = ['Written', 'By', 'Namespace', 'Changed', 'Reason', 'Revision'];
  const isShared = changes.some(({ sharesRevision }) => sharesRevision);
  return html`${isShared ? html`<p class="soft">${SHARED_REVISION}</p>` : ''}
    ${table(action ? [...head, 'Restore'] : head, rows)}`;
}

function keysOf({ deleted, keys, written }: RecentChange, namespace: string): TemplateResult {
  const others = written + deleted - keys.length;
  const links = keys.map((key, at) => [at > 0 ? ', ' : '', keysLink(key, { namespace, key })]);
  return html`<span>${links}${others > 0 ? ` and ${count(others)} more` : ''}
    ${deleted > 0 ? `(${count(deleted)} deleted)` : ''}</span>`;
}

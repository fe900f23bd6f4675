// Shows which processes have the present values of a namespace. Those with a problem come first.
import { visibleName } from '../../../lib/visible.ts';
import type { LoadedView } from '../data/view-loader.ts';
import { amount, count, list, span } from '../format.ts';
import { html, type TemplateResult } from '../html.ts';
import { table } from '../table.ts';
import type { ReaderSample, ReadersView } from './keys-api.ts';

const MAX_ROWS = 200;

export function readersPanel({ error, view }: LoadedView<ReadersView>): TemplateResult {
  const { isTruncated = false, missing = [], readers = [] } = view ?? {};
  const behind = readers.filter(({ isCurrent }) => !isCurrent).length;
  const ignoring = readers.filter(({ ignoredCount }) => ignoredCount > 0).length;
  const problems = [
    behind > 0 && `${count(behind)} behind`,
    ignoring > 0 && `${count(ignoring)} with ignored values`,
    missing.length > 0 && `no answer from ${list(missing)}`,
    isTruncated && 'the list is not complete',
    error,
  ].filter(Boolean);
  const state = problems.join(', ') || (readers.length > 0 ? 'up to date' : '');
  const title = view ? amount(readers.length, 'reader', 'readers') : 'Readers';
  const rank = ({ ignoredCount, isCurrent }: ReaderSample) =>
    Number(isCurrent && ignoredCount === 0);
  const rows = [...readers]
    .sort((a, b) => rank(a) - rank(b))
    .slice(0, MAX_ROWS)
    .map(rowOf);
  const head = ['Reader', 'State', 'Revision', 'Ignored keys', 'Token', 'Last heard'];
  return html`<details class="readers">
    <summary class=${problems.length > 0 ? 'alarm' : 'soft'}
      >${title}${state && `: ${state}`}</summary>
    ${rows.length > 0 ? table(head, rows) : html`<p>A process is listed while it uses live.</p>`}
    ${readers.length > MAX_ROWS ? html`<p>And ${count(readers.length - MAX_ROWS)} more.</p>` : ''}
  </details>`;
}

function rowOf(reader: ReaderSample): readonly string[] {
  const { ageMs, ignored, ignoredCount, isCurrent, isStale, member, name, revision } = reader;
  const current = ignoredCount > 0 ? 'ignores values' : 'up to date';
  return [
    name,
    isCurrent ? current : isStale ? 'stale' : 'behind',
    `${revision}`,
    keyList(ignored, ignoredCount),
    reader.token ?? '',
    `${span(ageMs)} ago, by ${member}`,
  ];
}

function keyList(first: readonly string[], total: number): string {
  const names = first.map(visibleName);
  return list(total > names.length ? [...names, `${count(total - names.length)} more`] : names);
}

/** The keys whose present values some reader ignores. */
export function ignoredKeys({ view }: LoadedView<ReadersView>): readonly string[] {
  return [...new Set(view?.readers.flatMap(({ ignored }) => ignored))].sort();
}

// Shows a value of a machine: on one line, or as a block. Also the controls below a page.

import { guard } from 'lit-html/directives/guard.js';
import { printable } from '../../../errors.ts';
import { clip } from '../../../lib/clip.ts';
import { diffLines } from '../../../lib/diff.ts';
import { jsonLines } from '../../../lib/json-lines.ts';
import { visible } from '../../../lib/visible.ts';
import { hunkList } from '../edit/difference.ts';
import { amount, count, size as sizeText } from '../format.ts';
import { html, type TemplateResult } from '../html.ts';
import { table } from '../table.ts';
import { columnsOf } from './columns.ts';
import type { DataPage, SeenValue } from './machine-api.ts';
import type { Pager } from './pager.ts';
import { hasParts, joinTags } from './typed-values.ts';

const LINE_LENGTH = 200;
const MAX_LINES = 2000;
const MAX_ROWS = 200;
/** The type stands beside such a value, so its tag is left out. */
const TAGGED = /^\{"\$(?:bigint|number|date)":"([^"]*)"\}$/;

/** The type, and the size where a line may not show it. */
export function typeText({ size, type, value }: SeenValue): string {
  if (size === undefined || (type === 'string' && value !== undefined)) return type;
  if (hasParts(type)) return `${type} (${count(size)})`;
  return `${type}, ${type === 'string' ? amount(size, 'character', 'characters') : sizeText(size)}`;
}

export function valueLine({ partial, start, type, value }: SeenValue): TemplateResult {
  if (type === 'undefined') return html``;
  if (value !== undefined) return jsonLine(TAGGED.exec(value)?.[1] ?? value);
  if (start !== undefined) return jsonLine(`${JSON.stringify(start).slice(0, -1)}…`);
  const isHopeless = type === 'unread' || type === 'unsaved';
  return html`<span class="soft">${isHopeless ? printable(partial ?? '') : ''}</span>`;
}

export function jsonLine(json: string): TemplateResult {
  return html`<code>${visible(clip(json, LINE_LENGTH))}</code>`;
}

export function valueBlock(text: string, isJson: boolean): unknown {
  return guard([text], () => {
    const lines = isJson ? linesOf(text) : [text];
    const hidden = lines.length - MAX_LINES;
    const rest = `⋯ ${amount(hidden, 'further line is', 'further lines are')} not shown`;
    return html`<div class="diff" tabindex="0" role="group" aria-label="Value"
      ><code>${lines.slice(0, MAX_LINES).join('\n')}</code
      >${hidden > 0 ? html`<code class="soft">${rest}</code>` : ''}</div>`;
  });
}

/** Shows an array of similar objects as a table with its JSON folded below, and others as JSON. */
export function resultBlock(json: string): unknown {
  return guard([json], () => {
    const items: unknown[] = json.startsWith('[') ? JSON.parse(json) : [];
    const { length } = items;
    const columns = columnsOf(items.slice(0, MAX_ROWS));
    if (!columns?.rows.every((row) => row !== undefined)) return valueBlock(json, true);
    const more = length > MAX_ROWS ? html`<p>And ${count(length - MAX_ROWS)} more.</p>` : '';
    const rows = table(columns.names, columns.rows as string[][], 'rows');
    return html`<div class="scrolls">${rows}</div>${more}
      ${omittedFields(columns.omitted, 'The JSON has all fields.')}
      <details><summary>JSON</summary>${valueBlock(json, true)}</details>`;
  });
}

export function omittedFields(omitted: number, advice: string): TemplateResult | '' {
  const fields = amount(omitted, 'more field has', 'more fields have');
  return omitted === 0 ? '' : html`<p class="soft">${fields} no column. ${advice}</p>`;
}

/** Undefined stands for a path that does not exist. */
export function jsonDifference(before: string | undefined, after: string | undefined): unknown {
  return guard([before, after], () => hunkList(diffLines(linesOf(before), linesOf(after))));
}

function linesOf(json: string | undefined): readonly string[] {
  return json === undefined ? [] : joinTags(jsonLines(json).join('\n')).split('\n');
}

/** Says why a list is not shown, or not current. */
export function pagerStatus({ isLoading, page, problem }: Pager<DataPage<unknown>>): unknown {
  if (problem !== '') return html`<p class="alarm" role="alert">${printable(problem)}</p>`;
  return isLoading && page === undefined ? html`<p class="soft">Loading…</p>` : '';
}

/** `name` tells the buttons of several lists apart. A disabled button would lose the focus. */
export function pagerButtons(pager: Pager<DataPage<unknown>>, name = ''): unknown {
  const { number, page } = pager;
  if (number === 1 && page?.next === undefined) return '';
  const of = name === '' ? '' : ` of ${name}`;
  return html`<p class="pages">
    <button aria-label="Previous page${of}" aria-disabled=${number === 1}
      @click=${() => pager.back()}>Previous</button>
    <span class="soft">Page ${count(number)}</span>
    <button aria-label="Next page${of}" aria-disabled=${page?.next === undefined}
      @click=${() => pager.forward()}>Next</button></p>`;
}

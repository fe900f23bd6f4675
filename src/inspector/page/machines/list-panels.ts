// The timers, the messages and the patches of a machine, a page at a time.

import { printable } from '../../../errors.ts';
import { clip } from '../../../lib/clip.ts';
import { count, dateAndTime } from '../format.ts';
import { html, type TemplateResult } from '../html.ts';
import { table } from '../table.ts';
import type { DataPage, DataQuery, SeenMessage, SeenPatch, SeenValue } from './machine-api.ts';
import { type MachinePanel, machineLink, type PanelParts } from './machine-panel.ts';
import type { MessageAction } from './message-edit.ts';
import { Pager } from './pager.ts';
import { jsonLine, pagerButtons, pagerStatus, typeText, valueLine } from './value-views.ts';

interface ListKind<E> {
  readonly read: (query: DataQuery) => Promise<DataPage<E>>;
  readonly head: readonly string[];
  readonly row: (entry: E, page: readonly E[]) => readonly (string | TemplateResult)[];
  readonly empty: string;
  readonly above?: TemplateResult;
}

const PAGE_ROWS = 25;
const MAX_TEXT = 300;
const STATES = ['', 'pending', 'running', 'dead'];

export function timersPanel({ api, redraw }: PanelParts): MachinePanel {
  return listPanel(redraw, {
    read: (query) => api.timers(query),
    head: ['Timer', 'Id', 'Due', 'Input'],
    row: (timer) => [text(timer.name), `${timer.id}`, dateAndTime(timer.dueMs), inputOf(timer)],
    empty: 'No timer is pending.',
  });
}

export function messagesPanel({ actions, api, place, redraw }: PanelParts): MachinePanel {
  const wanted = place.get('state') ?? '';
  const choice = (state: string) =>
    html`<a class="choice" href=${machineLink(api.name, { view: 'Messages', state })}
      aria-current=${state === wanted}>${state || 'all'}</a>`;
  const row = (message: SeenMessage) => {
    const { attempts, dueMs, error, id, isCancelled, key, name, state } = message;
    const button = (action: MessageAction, label: string) =>
      html`<button aria-label="${label} ${id}"
        @click=${() => actions?.changeMessage(message, action)}>${label}</button>`;
    const status = isCancelled ? 'cancelled' : state;
    const isDelayed = state === 'pending' && attempts > 0;
    const retry = state === 'dead' || isDelayed ? button('retry', 'Retry') : '';
    const due = state === 'pending' && dueMs > 0 ? `, due ${dateAndTime(dueMs)}` : '';
    return [
      html`${text(name)} <small class="soft">${text(id)}</small>`,
      key ? text(key) : '',
      html`<span class=${state === 'dead' ? 'alarm' : ''}>${status}</span>${due}`,
      count(attempts),
      error ? text(`${error.name}: ${error.message}`) : '',
      inputOf(message),
      ...(actions ? [isCancelled ? '' : html`${retry} ${button('cancel', 'Cancel')}`] : []),
    ];
  };
  return listPanel(redraw, {
    read: (query) => api.messages({ ...query, state: wanted || undefined }),
    head: ['Message', 'Key', 'State', 'Attempts', 'Error', 'Input', ...(actions ? ['Action'] : [])],
    row,
    empty: `The outbox has no ${wanted} messages.`,
    above: html`<p>${STATES.map(choice)}</p>`,
  });
}

export function patchesPanel({ actions, api, redraw }: PanelParts): MachinePanel {
  const side = (json: string | undefined) =>
    json === undefined ? html`<span class="soft">no value</span>` : jsonLine(json);
  const row = (patch: SeenPatch, page: readonly SeenPatch[]) => {
    const isUndone = page.some(({ undoes }) => undoes === patch.id);
    const { atMs, by, id, old, path, reason, undoes, value } = patch;
    const undo = html`<button aria-label="Undo patch ${id}"
      @click=${() => actions?.patch({ kind: 'undo', path, patch })}>Undo</button>`;
    const shown = value === undefined ? path.split('/').slice(0, -1).join('/') : path;
    return [
      undoes === undefined ? `${id}` : `${id} (undoes ${undoes})`,
      html`<a href=${machineLink(api.name, { path: shown })}>${text(path)}</a>`,
      side(old),
      side(value),
      dateAndTime(atMs),
      text(by),
      text(reason),
      ...(actions ? [isUndone ? html`<span class="soft">undone</span>` : undo] : []),
    ];
  };
  const head = ['Patch', 'Path', 'Before', 'After', 'Written', 'By', 'Reason'];
  return listPanel(redraw, {
    read: (query) => api.patches(query),
    head: actions ? [...head, 'Action'] : head,
    row,
    empty: 'This machine has not been patched.',
  });
}

function listPanel<E>(redraw: () => void, kind: ListKind<E>): MachinePanel {
  const pager = new Pager((cursor) => kind.read({ cursor, limit: PAGE_ROWS }), redraw);
  const rows = ({ entries = [] }: DataPage<E>) =>
    entries.length === 0
      ? html`<p>${kind.empty}</p>`
      : table(
          kind.head,
          entries.map((entry) => kind.row(entry, entries)),
        );
  const render = () =>
    html`${kind.above}${pagerStatus(pager)}${pager.page && rows(pager.page)}${pagerButtons(pager)}`;
  return { pager, render };
}

function inputOf(input: SeenValue): TemplateResult {
  if (input.value !== undefined && input.type !== 'undefined') return jsonLine(input.value);
  return html`${valueLine(input)} <span class="soft">${typeText(input)}</span>`;
}

function text(given: string): string {
  return printable(clip(given, MAX_TEXT));
}

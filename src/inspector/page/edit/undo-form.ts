// What the dialog shows for the undo of a namespace: its recent changes, of which one is chosen.

import { live } from 'lit-html/directives/live.js';
import { printable } from '../../../errors.ts';
import { visibleName } from '../../../lib/visible.ts';
import type { RecentChange } from '../../messages.ts';
import { count, dateAndTime, list } from '../format.ts';
import { html, type TemplateResult } from '../html.ts';
import { SHARED_REVISION } from '../tabs/changes-tab.ts';
import { bulkReview, titleOfPrefix } from './bulk-review.ts';
import type { DialogForm } from './dialog-form.ts';
import type { NamespaceUndo } from './namespace-undo.ts';
import { textField } from './text-field.ts';

export function undoForm(undo: NamespaceUndo): DialogForm {
  const target = undo.step === 'review' ? undo.reviewed?.target : undefined;
  const setPrefix = (text: string) => void undo.setPrefix(text);
  return {
    title: target
      ? `Undo ${titleOfPrefix(target)} to revision ${target.revision}`
      : `Undo changes in ${visibleName(undo.namespace)}`,
    action: 'Undo',
    isDestructive: true,
    input: html`<p>Choose the earliest change to undo. All later ones are undone with it.</p>
      ${changeList(undo)}
      <div class="fields">${textField('Only keys with the prefix', undo.prefix, setPrefix)}
      ${textField('Back to revision', undo.revision, undo.setter('revision'), 'numeric')}</div>`,
    review: bulkReview(undo),
  };
}

function changeList(undo: NamespaceUndo): TemplateResult {
  const { changes, from, next, revision } = undo;
  const chosen = Number(revision.replace(/\s/g, '') || Number.NaN);
  // The changes with one revision are undone together, so they are one choice.
  const row = (change: RecentChange, at: number, all: readonly RecentChange[]) => {
    const { undoRevision } = change;
    if (all[at - 1]?.revision === change.revision) return '';
    const together = all.filter((other) => other.revision === change.revision);
    const isChosen = undoRevision === chosen;
    return html`<label class=${change.revision > chosen ? 'pick undone' : 'pick'}>
      <input type="radio" name="change" .checked=${live(isChosen)} ?data-first=${isChosen}
        @change=${() => undo.setter('revision')(`${undoRevision}`)}>
      <span>${together.map(linesOf)}</span>
    </label>`;
  };
  // The button that was pressed may be gone afterwards.
  const turn = (to: number | undefined) => async () => {
    await undo.turnTo(to);
    document.querySelector<HTMLElement>('dialog [type=radio]')?.focus();
  };
  const none = next === undefined ? 'The history has no change of these keys.' : 'None so far.';
  const isShared = changes?.some(({ sharesRevision }) => sharesRevision);
  return html`${isShared ? html`<p class="warning">${SHARED_REVISION}</p>` : ''}
    <div class="changes" role="radiogroup" aria-label="Recent changes">
    ${changes?.map(row)}${changes?.length === 0 ? html`<p class="soft">${none}</p>` : ''}</div>
    <p class="buttons" ?hidden=${from === undefined && next === undefined}>
      <button type="button" ?hidden=${from === undefined} @click=${turn(undefined)}
        >Latest changes</button>
      <button type="button" ?hidden=${next === undefined} @click=${turn(next)}
        >Earlier changes</button></p>`;
}

function linesOf(change: RecentChange): TemplateResult {
  const { createdAt, createdBy, reason } = change;
  const origin = [dateAndTime(createdAt), createdBy, reason].filter(Boolean).join(' · ');
  return html`${describe(change)}<span class="soft">${printable(origin)}</span>`;
}

function describe({ deleted, keys: given, written }: RecentChange): string {
  const keys = given.map(visibleName);
  const others = written + deleted - keys.length;
  const names = list(others > 0 ? [...keys, `${count(others)} more`] : keys);
  if (deleted === 0 || written === 0) return `${written === 0 ? 'Deleted' : 'Wrote'} ${names}`;
  return `Wrote ${count(written)} and deleted ${count(deleted)}: ${names}`;
}

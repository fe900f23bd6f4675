// What the dialog shows for the undo of a namespace: its recent changes, of which one is chosen.

import { live } from 'lit-html/directives/live.js';
import { printable } from '../../../errors.ts';
import type { RecentChange } from '../../messages.ts';
import { count, dateAndTime, list } from '../format.ts';
import { html, type TemplateResult } from '../html.ts';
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
      : `Undo changes in ${printable(undo.namespace)}`,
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
  const row = (change: RecentChange) => {
    const { createdAt, createdBy, reason, undoRevision } = change;
    const isChosen = undoRevision === chosen;
    const origin = [dateAndTime(createdAt), createdBy, reason].filter(Boolean).join(' · ');
    return html`<label class=${change.revision > chosen ? 'pick undone' : 'pick'}>
      <input type="radio" name="change" .checked=${live(isChosen)} ?data-first=${isChosen}
        @change=${() => undo.setter('revision')(`${undoRevision}`)}>
      <span>${printable(describe(change))}<span class="soft">${printable(origin)}</span></span>
    </label>`;
  };
  // The button that was pressed may be gone afterwards.
  const turn = (to: number | undefined) => async () => {
    await undo.turnTo(to);
    document.querySelector<HTMLElement>('dialog [type=radio]')?.focus();
  };
  const none = next === undefined ? 'The history has no change of these keys.' : 'None so far.';
  return html`<div class="changes" role="radiogroup" aria-label="Recent changes">
    ${changes?.map(row)}${changes?.length === 0 ? html`<p class="soft">${none}</p>` : ''}</div>
    <p class="buttons" ?hidden=${from === undefined && next === undefined}>
      <button type="button" ?hidden=${from === undefined} @click=${turn(undefined)}
        >Latest changes</button>
      <button type="button" ?hidden=${next === undefined} @click=${turn(next)}
        >Earlier changes</button></p>`;
}

function describe({ deleted, keys, written }: RecentChange): string {
  const others = written + deleted - keys.length;
  const names = list(others > 0 ? [...keys, `${count(others)} more`] : keys);
  if (deleted === 0 || written === 0) return `${written === 0 ? 'Deleted' : 'Wrote'} ${names}`;
  return `Wrote ${count(written)} and deleted ${count(deleted)}: ${names}`;
}

// What the dialog shows for the undo of a namespace.

import { printable } from '../../../errors.ts';
import { amount, count, list } from '../format.ts';
import { html, type TemplateResult } from '../html.ts';
import type { DialogForm } from './dialog-form.ts';
import { difference } from './difference.ts';
import type { RollbackPlan } from './keys-api.ts';
import { type NamespaceUndo, sizeOf, type UndoReview } from './namespace-undo.ts';
import { textField } from './text-field.ts';

const NOT_ATOMIC =
  'This is too much for one transaction, so readers will see a part of it before the rest. If it ' +
  'is interrupted, undo to the same revision again.';

export function undoForm(undo: NamespaceUndo): DialogForm {
  const reviewed = undo.step === 'review' ? undo.reviewed : undefined;
  const { prefix = '', revision } = reviewed?.target ?? {};
  const subject = printable(prefix === '' ? undo.namespace : `${undo.namespace}/${prefix}…`);
  const setRevision = (text: string) => {
    undo.revision = text;
  };
  const setPrefix = (text: string) => {
    undo.prefix = text;
  };
  return {
    title: `Undo ${subject} to ${revision === undefined ? 'a revision' : `revision ${revision}`}`,
    action: 'Undo',
    isDestructive: true,
    input: html`<p>The keys become what they were at that revision, and newer keys are deleted.
      The cluster is at revision ${undo.latest}. The history of a key has the revision of each
      write.</p>
      <div class="fields">${textField('Revision', undo.revision, setRevision, 'numeric')}
      ${textField('Only keys with the prefix', undo.prefix, setPrefix)}</div>`,
    review: reviewed && review(undo, reviewed),
  };
}

function review(undo: NamespaceUndo, { differences, plan }: UndoReview): TemplateResult {
  const { changed, changes, created, deleted } = plan;
  const unlisted = sizeOf(plan) - changes.length;
  const item = ({ action, key }: (typeof changes)[number]) => {
    const sides = differences.get(key) ?? 'Loading…';
    const toggle = ({ target }: Event) => {
      if ((target as HTMLDetailsElement).open) void undo.show(key);
    };
    return html`<details .open=${differences.has(key)} @toggle=${toggle}>
      <summary><span class="action ${action}">${action}</span> ${printable(key)}</summary>
      ${typeof sides === 'string' ? html`<p class="soft">${sides}</p>` : difference(...sides)}
    </details>`;
  };
  return html`<p>This creates ${amount(created, 'key', 'keys')}, changes ${count(changed)} and
    deletes ${count(deleted)}.</p>${warnings(plan)}
    <div class="changes">${changes.map(item)}
      ${unlisted > 0 ? html`<p>And ${count(unlisted)} more.</p>` : ''}</div>`;
}

function warnings({ atomic, expired, undoShortages }: RollbackPlan): readonly TemplateResult[] {
  const settings = list(undoShortages.map(({ setting }) => setting));
  return [
    !atomic && NOT_ATOMIC,
    settings && `This cannot be taken back, unless an admin first raises ${settings}.`,
    expired > 0 && `${amount(expired, 'key has', 'keys have')} expired, and will not come back.`,
  ].flatMap((text) => (text ? html`<p class="warning">${text}</p>` : []));
}

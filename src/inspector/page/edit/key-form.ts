// What the dialog shows for the edit of one key.

import { guard } from 'lit-html/directives/guard.js';
import { printable } from '../../../errors.ts';
import { checkJson } from '../../../lib/json-syntax.ts';
import { visibleName } from '../../../lib/visible.ts';
import { dateAndTime } from '../format.ts';
import { html, type TemplateResult } from '../html.ts';
import { lifetimeOf } from '../tabs/key-page.ts';
import { formatOf } from './content.ts';
import type { DialogForm } from './dialog-form.ts';
import { difference } from './difference.ts';
import type { KeyEdit } from './key-edit.ts';
import type { KeyAddress } from './keys-api.ts';
import { textField } from './text-field.ts';
import { typeQuestion } from './type-question.ts';
import type { ValueField } from './value-field.ts';

const NOT_JSON =
  'Programs that expect JSON ignore this value. For a string, choose JSON and add double quotes.';
const EXPIRES =
  'This key has a lease or a TTL. After this write it has neither, and stays until it is deleted.';

export function keyForm(edit: KeyEdit, field: ValueField): DialogForm {
  const { base, intent, name, step, wanted } = edit;
  const isNew = intent.kind === 'create' && (step !== 'review' || base?.content === undefined);
  const verbs = { create: 'Change', change: 'Change', delete: 'Delete', rollback: 'Roll back' };
  const verb = isNew ? 'Create' : verbs[intent.kind];
  const subject =
    isNew && step !== 'review' ? 'a key' : [name.namespace, name.key].map(visibleName).join('/');
  const target = intent.kind === 'rollback' ? ` to version ${intent.version}` : '';
  return {
    title: `${verb} ${subject}${target}`,
    action: verb === 'Change' ? 'Save' : verb,
    isDestructive: intent.kind === 'delete',
    news: news(edit),
    input: edit.hasDraft ? input(edit, field) : undefined,
    review:
      step === 'review'
        ? html`${difference(base?.content, wanted)}${guard([base, wanted], () => warnings(edit))}
          ${typeQuestion(edit)}`
        : undefined,
  };
}

function input(edit: KeyEdit, field: ValueField): TemplateResult {
  const part = (label: string, name: keyof KeyAddress) =>
    textField(label, edit.name[name], (text) => edit.rename({ ...edit.name, [name]: text }));
  const names = html`<div class="fields">
    ${part('Namespace', 'namespace')}${part('Key', 'key')}</div>`;
  return html`${edit.intent.kind === 'create' ? names : ''}${field.render(edit.draft, (draft) => {
    edit.draft = draft;
  })}`;
}

/** Tells of the version that somebody else has written. */
function news({ base, hasDraft, intent, isUncertain, overtaken }: KeyEdit): DialogForm['news'] {
  if (overtaken === undefined) return undefined;
  const { seen } = overtaken;
  const verb = seen === undefined ? 'wrote' : base?.content === undefined ? 'deleted' : 'changed';
  const when = base === undefined ? '' : ` at ${dateAndTime(base.createdAt)}`;
  const why = base?.reason ? ` (${base.reason})` : '';
  const what = printable(`${base?.createdBy || 'Somebody'} ${verb} this key${when}${why}.`);
  const unsaved = isUncertain ? '' : ' Nothing of yours was saved.';
  if (!hasDraft) return html`<p>${what}${unsaved} The difference below is from that version.</p>`;
  const advice =
    intent.kind === 'create'
      ? 'Choose another name, or review again to replace it.'
      : 'Your text is below. Add what you want to keep of this change, and review again.';
  return html`<p>${what}${unsaved} ${advice}</p>${difference(seen, base?.content)}`;
}

function warnings({ base, name, restored, wanted }: KeyEdit): readonly TemplateResult[] {
  if (wanted === undefined) return [];
  const { doubt } = formatOf(wanted) === 'json' ? checkJson(wanted.text ?? '') : {};
  const hasSpace = [name.namespace, name.key].some((part) => part !== part.trim());
  // A member sets `sent-as` by itself, for the type of a request.
  const labels = Object.keys(base?.labels ?? {})
    .filter((label) => label !== 'sent-as')
    .join(', ');
  const lifetime = lifetimeOf(restored ?? {});
  const wasOther = base?.content !== undefined && formatOf(base.content) !== 'json';
  return [
    !wasOther && formatOf(wanted) !== 'json' && NOT_JSON,
    lifetime && `This version expires ${lifetime}. If that is over, the key is deleted.`,
    !lifetime && lifetimeOf(base ?? {}) && EXPIRES,
    labels && `The new version will not have the labels of the current one: ${labels}.`,
    base?.content === undefined && hasSpace && 'The name begins or ends with a space.',
    doubt?.message,
  ].flatMap((text) => (text ? html`<p class="warning">${printable(text)}</p>` : []));
}

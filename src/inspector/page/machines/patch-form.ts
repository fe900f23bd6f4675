// What the dialog shows for a patch.

import { printable } from '../../../errors.ts';
import { clip } from '../../../lib/clip.ts';
import { visibleName } from '../../../lib/visible.ts';
import type { DialogForm } from '../edit/dialog-form.ts';
import { checkbox, textField } from '../edit/text-field.ts';
import { typeQuestion } from '../edit/type-question.ts';
import type { ValueField } from '../edit/value-field.ts';
import { html, type TemplateResult } from '../html.ts';
import type { PatchEdit } from './patch-edit.ts';
import { jsonDifference } from './value-views.ts';

const MAX_TITLE = 200;

const NO_CODE =
  'No code of the machine runs, so a total or a timer that depends on this value stays as it is.';
const SHARED =
  'This value has a cycle, or an object that occurs twice. The patch replaces it with a copy, ' +
  'which the rest of the state does not share. To change it in place, patch one of its parts.';
const FORMS =
  'Beyond JSON: {"$bigint":"12"}, {"$date":"2030-01-31T12:00:00Z"}, {"$map":[["key",1]]}, ' +
  '{"$set":[1]}';

export function patchForm(edit: PatchEdit, field: ValueField): DialogForm {
  const { intent, step } = edit;
  const named = (path: string) => visibleName(clip(path, MAX_TITLE)) || 'the state';
  const titles = {
    set: `Change ${named(intent.path)}`,
    delete: `Delete ${named(intent.path)}`,
    add: step === 'review' ? `Add ${named(edit.path)}` : `Add to ${named(intent.path)}`,
    undo: `Undo patch ${intent.kind === 'undo' && intent.patch.id}: ${named(intent.path)}`,
  };
  return {
    title: titles[intent.kind],
    action: { set: 'Save', delete: 'Delete', add: 'Add', undo: 'Undo' }[intent.kind],
    isDestructive: !edit.hasDraft,
    news: news(edit),
    input: edit.hasDraft ? input(edit, field) : undefined,
    review: step === 'review' ? review(edit) : undefined,
  };
}

function input(edit: PatchEdit, field: ValueField): TemplateResult {
  const isMap = edit.needsKey && edit.seen?.type === 'Map';
  const typed = checkbox('The key is JSON, such as 12', edit.isKeyTyped, edit.setter('isKeyTyped'));
  return html`${edit.needsKey ? textField('Key', edit.key, edit.setter('key')) : ''}
    ${isMap ? typed : ''}${field.area(edit.draft, edit.setter('draft'))}
    <p class="soft">${FORMS}</p>`;
}

function review(edit: PatchEdit): TemplateResult {
  const { mayUnshare, old, sharing, value } = edit;
  const isShared = value?.includes('{"$same":');
  const unshare = html`<div class="warning"><p>${printable(sharing ?? '')}</p>
    ${checkbox('Separate the paths', mayUnshare, edit.setter('mayUnshare'), 'consent')}</div>`;
  return html`${jsonDifference(old, value)}<p class="soft">${NO_CODE}</p>
    ${isShared ? html`<p class="warning">${SHARED}</p>` : ''}
    ${typeQuestion(edit, "The machine's code")}${sharing === undefined ? '' : unshare}`;
}

function news({ hasDraft, isUncertain, old, overtaken }: PatchEdit): DialogForm['news'] {
  if (overtaken === undefined) return undefined;
  const isSame = overtaken.value === old;
  const what = isSame ? 'Another version of the machine is active now.' : 'The value has changed.';
  const unsaved = isUncertain ? '' : ' Nothing of yours was saved.';
  const advice = hasDraft
    ? 'Your text is below. Bring it up to date, and review again.'
    : 'The difference below is from the present value.';
  return html`<p>${what}${unsaved} ${advice}</p>
    ${hasDraft && !isSame ? jsonDifference(overtaken.value, old) : ''}`;
}

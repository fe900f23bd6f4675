// What the dialog shows for an import and for an export.

import { live } from 'lit-html/directives/live.js';
import { visibleName } from '../../../lib/visible.ts';
import { html, type TemplateResult } from '../html.ts';
import { bulkReview, titleOfPrefix } from './bulk-review.ts';
import type { DialogForm } from './dialog-form.ts';
import type { FileExport } from './file-export.ts';
import type { FileImport } from './file-import.ts';
import { checkbox, selectField, textField } from './text-field.ts';
import { typeQuestion } from './type-question.ts';
import { typedIn } from './value-field.ts';

const FORMATS = [
  ['json', 'JSON'],
  ['yaml', 'YAML'],
  ['env', '.env'],
  ['properties', '.properties'],
] as const;

export function importForm(edit: FileImport): DialogForm {
  const reviewed = edit.step === 'review' ? edit.reviewed : undefined;
  return {
    title: reviewed ? `Import into ${titleOfPrefix(reviewed.target)}` : 'Import a file',
    action: 'Import',
    forward: 'Preview',
    isDestructive: reviewed !== undefined && edit.chosenOf(reviewed.plan).deleted > 0,
    input: importInput(edit),
    review: reviewed && importReview(edit),
  };
}

function importReview(edit: FileImport): TemplateResult {
  const { keys } = edit;
  const hasAll = keys.every((key) => edit.includes(key));
  const all = checkbox('All keys', hasAll, (isOn) => edit.include(keys, isOn));
  const one = (key: string) => html`<input type="checkbox" aria-label="Include ${key}"
    .checked=${live(edit.includes(key))}
    @change=${() => edit.include([key], !edit.includes(key))}>`;
  return html`${bulkReview(edit, undefined, { all, one })}${typeQuestion(edit)}`;
}

function importInput(edit: FileImport): TemplateResult {
  // Choosing the same file again gives its new content, but fires `cancel` in place of `change`.
  const choose = ({ target }: Event) => edit.choose((target as HTMLInputElement).files?.[0]);
  const profiles = textField('Profiles, if it has any', edit.profiles, edit.setter('profiles'));
  const variables = checkbox(
    'Keep $NAME as text',
    edit.keepsVariables,
    edit.setter('keepsVariables'),
  );
  return html`<div class="fields">
      ${textField('Namespace', edit.namespace, edit.setter('namespace'))}
      ${textField('Prefix to add to each name', edit.prefix, edit.setter('prefix'))}</div>
    <div class="fields"><label>File<input type="file" ?data-first=${edit.namespace !== ''}
        @change=${choose} @cancel=${choose}></label>
      ${selectField('Format', FORMATS, edit.format, edit.setter('format'))}</div>
    <div ?hidden=${edit.file !== undefined}><label>Or paste its text<textarea class="file"
      aria-label="Or paste its text" wrap="off" spellcheck="false" autocapitalize="off"
      autocorrect="off" .value=${live(edit.text)}
      @input=${(event: Event) => edit.setter('text')(typedIn(event))}></textarea></label></div>
    ${edit.hasDocuments ? profiles : ''}${edit.format === 'env' ? variables : ''}
    ${checkbox('Replace values that differ', edit.overwrites, edit.setter('overwrites'))}
    ${checkbox(
      'Delete keys that the file lacks',
      edit.deletesMissing,
      edit.setter('deletesMissing'),
    )}`;
}

export function exportForm(edit: FileExport): DialogForm {
  const nested = checkbox('Nest names at their dots', edit.isNested, edit.setter('isNested'));
  return {
    title: `Export ${visibleName(edit.namespace)}`,
    action: 'Download',
    forward: 'Download',
    isDestructive: false,
    input: html`<p>The file has the keys as they are now, without the prefix in their names.</p>
      <div class="fields">
      ${textField('Only keys with the prefix', edit.prefix, edit.setter('prefix'))}
      ${selectField('Format', FORMATS, edit.format, edit.setter('format'))}</div>
      ${edit.canNest ? nested : ''}`,
    review: undefined,
  };
}

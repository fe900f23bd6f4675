// A labelled field for a name or a number, which a phone must not correct.

import { live } from 'lit-html/directives/live.js';
import { html, type TemplateResult } from '../html.ts';
import { typedIn } from './value-field.ts';

export function textField(
  label: string,
  text: string,
  onInput: (text: string) => void,
  mode: 'text' | 'numeric' = 'text',
): TemplateResult {
  return html`<label>${label}<input inputmode=${mode} spellcheck="false" autocapitalize="off"
    autocomplete="off" autocorrect="off" .value=${live(text)}
    @input=${(event: Event) => onInput(typedIn(event))}></label>`;
}

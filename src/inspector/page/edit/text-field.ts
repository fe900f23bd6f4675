// Labelled fields. A phone must not correct a name or a number.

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

export function checkbox(
  label: string,
  isOn: boolean,
  onChange: (isOn: boolean) => void,
  name = '',
): TemplateResult {
  const change = ({ target }: Event) => onChange((target as HTMLInputElement).checked);
  return html`<label class="check"><input type="checkbox" name=${name} .checked=${live(isOn)}
    @change=${change}>${label}</label>`;
}

/** Each choice is a value and its label. */
export function selectField(
  label: string,
  choices: readonly (readonly [string, string])[],
  chosen: string,
  onChange: (value: string) => void,
): TemplateResult {
  return html`<label class="choose"><span>${label}</span><select aria-label=${label}
    @change=${(event: Event) => onChange(typedIn(event))}>${choices.map(
      ([value, name]) =>
        html`<option value=${value} .selected=${live(value === chosen)}>${name}</option>`,
    )}</select></label>`;
}

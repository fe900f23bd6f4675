// Asks before a write changes the type of a value.
import { printable } from '../../../errors.ts';
import { count } from '../format.ts';
import { html, type TemplateResult } from '../html.ts';
import type { Edit } from './edit.ts';
import { checkbox } from './text-field.ts';

const MAX_TYPES = 20;

export function typeQuestion(
  edit: Edit<unknown> & { readonly changedTypes: readonly string[] },
  reader = 'Your services',
): TemplateResult | '' {
  const { changedTypes, hasConsent } = edit;
  if (changedTypes.length === 0) return '';
  const unlisted = changedTypes.length - MAX_TYPES;
  return html`<div class="warning"><p>${reader} may not expect another type:</p>
    <ul>${changedTypes.slice(0, MAX_TYPES).map((text) => html`<li>${printable(text)}</li>`)}
      ${unlisted > 0 ? html`<li>and ${count(unlisted)} more</li>` : ''}</ul>
    ${checkbox('Change the type', hasConsent, edit.setter('hasConsent'), 'consent')}</div>`;
}

// Keeps likely secrets off the screen until a click. That guards against onlookers, not readers.
import { keyed } from 'lit-html/directives/keyed.js';
import { html, type TemplateResult } from './html.ts';
import { fragment } from './settings.ts';

const SECRET = /passw|passphrase|secret|credential|token$|(api|access|private)[-_.]?key/i;

export function looksSecret(namespace: string, key: string): boolean {
  return SECRET.test(`${namespace}/${key}`);
}

/** For a version in the open namespace. Another version at the same place is masked again. */
export function masked(
  { key, revision }: { readonly key: string; readonly revision: number },
  value: TemplateResult,
): TemplateResult {
  if (!looksSecret(fragment().get('namespace') ?? '', key)) return value;
  const mask = html`<details><summary aria-label="Show ${key}">••••••</summary>${value}</details>`;
  return html`${keyed(revision, mask)}`;
}

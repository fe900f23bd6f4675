// The templates of the page. Reasons, names and values come from users, and a character such as
// U+202E would reverse the text around it, and U+200B would make two names look the same. So
// whatever a template shows has such characters as escapes.
import { html as litHtml, svg as litSvg, type TemplateResult } from 'lit-html';
import { visibleText } from '../../lib/visible.ts';

export type { TemplateResult };

/** Matches the markup before a value that is text, or in an attribute that is shown or read out. */
const SHOWN = /(^|>)[^<]*$|\s(title|aria-label)=("[^"]*)?$/;
const shownValues = new WeakMap<TemplateStringsArray, readonly boolean[]>();

export function html(strings: TemplateStringsArray, ...values: unknown[]): TemplateResult {
  return litHtml(strings, ...escapeShown(strings, values));
}

export function svg(strings: TemplateStringsArray, ...values: unknown[]): TemplateResult {
  return litSvg(strings, ...escapeShown(strings, values));
}

/** The value of an input field stays as it is, because it is sent back. */
function escapeShown(strings: TemplateStringsArray, values: readonly unknown[]): unknown[] {
  const isShown =
    shownValues.get(strings) ??
    values.map((_, at) => SHOWN.test(strings.slice(0, at + 1).join('x')));
  shownValues.set(strings, isShown);
  return values.map((value, at) => (isShown[at] ? escaped(value) : value));
}

/** Keeps line breaks and tabs. */
function escaped(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(escaped);
  return typeof value === 'string' ? value.replace(/[^\n\t\r]+|\r(?!\n)/g, visibleText) : value;
}

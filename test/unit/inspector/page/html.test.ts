import { expect, test } from 'vitest';
import { html } from '../../../../src/inspector/page/html.ts';

test('the page shows control characters as escapes, but leaves the value of a field alone', () => {
  const raw = 'a\u202e\u200f\u001b\r\n\t\rb';
  const shown = 'a\\u202e\\u200f\\u001b\r\n\t\\rb';
  const { values } = html`${raw}<p title="by ${raw}" data-key=${raw}>${[raw, 1]}</p>
    <input aria-label=${raw} .value=${raw} />`;
  expect(values).toEqual([shown, shown, raw, [shown, 1], shown, raw]);
});

import { expect, test } from 'vitest';
import { html } from '../../../../src/inspector/page/html.ts';
import { visibleName } from '../../../../src/lib/visible.ts';

test('the page shows control characters as escapes, but leaves the value of a field alone', () => {
  const raw = 'a\u202e\u200f\u001b\r\n\t\rb';
  const shown = 'a\\u202e\\u200f\\u001b\r\n\t\\rb';
  const { values } = html`${raw}<p title="by ${raw}" data-key=${raw}>${[raw, 1]}</p>
    <input aria-label=${raw} .value=${raw} />`;
  expect(values).toEqual([shown, shown, raw, [shown, 1], shown, raw]);
});

test.each([
  ['47\u200b11', '47\\u200b11'],
  ['shop\u200c', 'shop\\u200c'],
  ['a\u200db\ufe0f', 'a\\u200db\\ufe0f'],
  ['😀\u200d', '😀\\u200d'],
  ['\u0645\u06cc\u200c', '\u0645\u06cc\\u200c'],
  ['a\u{e0067}', 'a\\udb40\\udc67'],
])('the page shows what is invisible in %j', (raw, shown) => {
  expect([html`${raw}`.values[0], visibleName(raw)]).toEqual([shown, shown]);
});

test.each([
  '❤\ufe0f',
  '1\ufe0f\u20e3',
  '👩🏽\u200d💻 🏳\ufe0f\u200d🌈',
  '🏴\u{e0067}\u{e0062}\u{e0073}\u{e0063}\u{e0074}\u{e007f}',
  '\u0645\u06cc\u200c\u062e\u0648\u0627\u0647\u0645',
  '\u0915\u094d\u200d\u0937',
])('the page leaves %s as it is', (text) => {
  expect([html`${text}`.values[0], visibleName(text)]).toEqual([text, text]);
});

test('a separate accent is shown, and does not break an emoji beside it', () => {
  expect(visibleName('e\u0301 ❤\ufe0f')).toBe('e\\u0301 ❤\ufe0f');
});

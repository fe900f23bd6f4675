// Formats text for Markdown tables.

export const GENERATED =
  '<!-- Written by `npm run tool -- reference` from the sources. Edit those. -->';

/** Text for a table cell, on one line and with its bars escaped. */
export function cell(text: string): string {
  return text.replaceAll('\n', '<br>').replaceAll('|', '\\|');
}

export function code(text: string): string {
  return `\`${text.replaceAll('|', '\\|')}\``;
}

/** A link to a heading on the same page. */
export function linkTo(heading: string): string {
  const anchor = heading
    .toLowerCase()
    .replace(/[^\w -]/g, '')
    .replaceAll(' ', '-');
  return `[${heading}](#${anchor})`;
}

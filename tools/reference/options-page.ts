// Writes docs/reference/options.md: the options that configure a cluster or a stream of tables, as
// their doc comments explain them, and links to the options of the other building blocks.
import type { Source } from '../tidy/tree.ts';
import { type Documented, findInterface, readInterface } from './comments.ts';
import { cell, code, GENERATED } from './markdown.ts';
import { LINKED_OPTIONS, OPTIONS_TABLES, type OptionsTable } from './pages.ts';

const INTRODUCTION =
  'An unknown option, or a value that is not accepted, is refused with `ERR_INVALID_OPTION`. The ' +
  'error names the option, its value and what is accepted. Sizes are in bytes and times in ' +
  'milliseconds, unless the name says otherwise.';

export function writeOptions(sources: readonly Source[]): string {
  return [
    '# Options',
    GENERATED,
    INTRODUCTION,
    ...OPTIONS_TABLES.flatMap((table) => writeTable(table, readInterface(sources, table.type))),
    '## Other building blocks',
    'These interfaces explain each option and its default. Your editor and the ' +
      '[API reference](../README.md#api-reference) show the same comments.',
    writeLinks(sources),
  ].join('\n\n');
}

function writeLinks(sources: readonly Source[]): string {
  const link = (name: string): string =>
    `[${code(name)}](../../${findInterface(sources, name).source.path})`;
  return Object.entries(LINKED_OPTIONS)
    .map(([area, names]) => `- **${area}:** ${names.map(link).join(', ')}`)
    .join('\n');
}

function writeTable(
  { about, areOptional = false, prefix = '', title, types }: OptionsTable,
  rows: readonly Documented[],
): readonly string[] {
  const lines = rows.map(({ isOptional, name, text, type }) => {
    const mark = isOptional || areOptional ? '' : ' (required)';
    const shown = types?.[name] ?? type.replace(/ \| undefined$/, '');
    return `| ${code(`${prefix}${name}`)}${mark} | ${code(shown)} | ${cell(text)} |`;
  });
  return [
    `## ${title}`,
    about,
    ['| option | type | meaning |', '| --- | --- | --- |', ...lines].join('\n'),
  ];
}

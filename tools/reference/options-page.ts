// Writes docs/reference/options.md: every option of the package, as its doc comment explains it.
import type { Source } from '../tidy/tree.ts';
import { type Documented, readInterface } from './comments.ts';
import { cell, code, GENERATED } from './markdown.ts';
import { OPTIONS_TABLES, type OptionsTable } from './pages.ts';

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
  ].join('\n\n');
}

function writeTable(
  { about, areOptional = false, prefix = '', title, types }: OptionsTable,
  rows: readonly Documented[],
): readonly string[] {
  const lines = rows.map(({ isOptional, name, text, type }) => {
    const mark = isOptional || areOptional ? '' : ' (required)';
    const shown = types?.[name] ?? type;
    return `| ${code(`${prefix}${name}`)}${mark} | ${code(shown)} | ${cell(text)} |`;
  });
  return [
    `## ${title}`,
    about,
    ['| option | type | meaning |', '| --- | --- | --- |', ...lines].join('\n'),
  ];
}

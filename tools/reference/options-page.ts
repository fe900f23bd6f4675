// Writes docs/reference/options.md: the options of each call, as their doc comments explain them.
import type { Source } from '../tidy/tree.ts';
import { type Documented, readInterface } from './comments.ts';
import { cell, code, GENERATED, linkTo } from './markdown.ts';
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
    Object.entries(OPTIONS_TABLES)
      .map(
        ([area, tables]) =>
          `- **${area}:** ${tables.map(({ title }) => linkTo(title)).join(' · ')}`,
      )
      .join('\n'),
    ...Object.values(OPTIONS_TABLES)
      .flat()
      .flatMap((table) => writeTable(table, readInterface(sources, table.type))),
  ].join('\n\n');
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

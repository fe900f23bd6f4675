// Writes docs/reference/options.md: the options of each call, as their doc comments explain them.
import { OPTION_ROWS } from '../../src/cluster/options/option-table.ts';
import { variableOf } from '../../src/cluster/options/variables.ts';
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
    ...writeVariables(),
  ].join('\n\n');
}

function writeVariables(): readonly string[] {
  const lines = OPTION_ROWS.flatMap(([option, { flag, variable }]) => {
    if (variable === undefined) return [];
    const name = variableOf(option);
    const names = variable === 'file' ? [name, `${name}_FILE`] : [name];
    const typed = flag ? code(`--${option.replace(/[A-Z]/g, '-$&').toLowerCase()}`) : '';
    return `| ${code(option)} | ${names.map(code).join(', ')} | ${typed} |`;
  });
  return [
    '## Variables',
    'These options of `openCluster` can also come from the environment, or from the flags of ' +
      '`coxswain serve`. So can those of [backups](../guide/backups.md#scheduled-backups).',
    ['| option | variable | flag |', '| --- | --- | --- |', ...lines].join('\n'),
  ];
}

function writeTable(
  { about, areOptional = false, prefix = '', title, type: declared, types }: OptionsTable,
  rows: readonly Documented[],
): readonly string[] {
  const lines = rows.map(({ isOptional, name, text, type }) => {
    const mark = isOptional || areOptional ? '' : ' (required)';
    const shown = types?.[name] ?? type.replace(/ \| undefined$/, '');
    return `| ${code(`${prefix}${name}`)}${mark} | ${code(shown)} | ${cell(text)} |`;
  });
  return [
    `## ${title}`,
    `${about} The type is ${code(declared)}.`,
    ['| option | type | meaning |', '| --- | --- | --- |', ...lines].join('\n'),
  ];
}

// Finds the format of a file by its name, and loads the parser.
import { basename } from 'node:path';
import type { Rule } from '../../lib/check-arguments.ts';
import { invalidArgument } from '../../lib/error-helpers.ts';
import type { ConfigFormat, FileSyntax } from './format.ts';

const LOADERS: Readonly<Record<ConfigFormat, () => Promise<FileSyntax>>> = {
  json: () => import('./json.ts'),
  yaml: () => import('./yaml.ts'),
  env: () => import('./env.ts'),
  properties: () => import('./properties.ts'),
};

const EXTENSIONS: ReadonlyMap<string, ConfigFormat> = new Map([
  ['json', 'json'],
  ['jsonc', 'json'],
  ['yaml', 'yaml'],
  ['yml', 'yaml'],
  ['env', 'env'],
  ['properties', 'properties'],
]);

export const FORMAT: Rule = {
  accepted: "'json', 'yaml', 'env' or 'properties'",
  accepts: (value) => typeof value === 'string' && Object.hasOwn(LOADERS, value),
};

/** The last known part of the name counts, as in `env`, `.env.local` and `flags.json.txt`. */
export function formatOf(file: string): ConfigFormat {
  const extensions = basename(file).toLowerCase().split('.');
  const format = extensions.flatMap((extension) => EXTENSIONS.get(extension) ?? []).at(-1);
  if (format !== undefined) return format;
  throw invalidArgument(`the format of ${file} is unknown: set format to ${FORMAT.accepted}`);
}

export function loadSyntax(format: ConfigFormat): Promise<FileSyntax> {
  return LOADERS[format]();
}

// Checks the option `backups`.
import { resolve, sep } from 'node:path';
import { invalidOption } from '../../host/index.ts';
import { checkArgument, checkOptions, type Rules, wholeNumber } from '../../lib/check-arguments.ts';
import type { ClusterOptions } from './options.ts';

const RULES: Rules = {
  folder: {
    accepted: "the path of a folder, without '~'",
    accepts: (value) => typeof value === 'string' && !/^(~([/\\]|$)|$)/.test(value),
  },
  everyMs: wholeNumber(1000),
  keep: wholeNumber(1),
};

/** `data` is undefined for a process without a folder. Throws ERR_INVALID_OPTION. */
export function checkBackups(
  given: ClusterOptions['backups'],
  data: string | undefined,
): ClusterOptions['backups'] {
  if (given === undefined) return undefined;
  if (data === undefined) throw invalidOption('backups', given, 'none, without a folder in data');
  checkOptions('backups', given, RULES);
  for (const [name, rule] of Object.entries(RULES)) {
    checkArgument(`backups: ${name}`, Reflect.get(given, name), rule);
  }
  const folder = resolve(given.folder);
  if ((folder + sep).startsWith(resolve(data) + sep)) {
    throw invalidOption('backups: folder', given.folder, 'a folder outside of data');
  }
  return { ...given, folder };
}

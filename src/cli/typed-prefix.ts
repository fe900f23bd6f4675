// Refuses a prefix that may have ended in a variable which was not set, as in `tenants/$ID`.
import { CommandUsageError } from './argument-parser/index.ts';

/** `target` is `NAMESPACE[/PREFIX]`, as it was typed. */
export function refuseEmptyPrefix(target: string): void {
  if (!/^[^/]+\/$/.test(target)) return;
  throw new CommandUsageError('the prefix is empty; for the whole namespace, omit the slash');
}

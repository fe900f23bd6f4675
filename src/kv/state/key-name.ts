// The full name of a key, by which the state finds and orders it.
import type { KeyName } from '../commands/commands.ts';

export function nameOf({ key, namespace }: KeyName): string {
  return `${namespace}/${key}`;
}

// The full name of a key, by which the state finds and orders it.
import type { KeyName } from '../commands/commands.ts';

export function nameOf({ key, namespace }: KeyName): string {
  return `${namespace}/${key}`;
}

export function splitName(name: string): { readonly namespace: string; readonly key: string } {
  const at = name.indexOf('/');
  return { namespace: name.slice(0, at), key: name.slice(at + 1) };
}

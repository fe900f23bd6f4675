// The check of a resolver that a caller passes in.
import { checkArgument, isObject, type Rule } from '../lib/check-arguments.ts';

export const RESOLVER: Rule = {
  accepted: 'a resolver with a name, deterministic (true or false) and a resolve function',
  accepts: (value) => {
    if (!isObject(value)) return false;
    const [name, deterministic, resolve] = ['name', 'deterministic', 'resolve'].map((field) => {
      return typeof Reflect.get(value, field);
    });
    return name === 'string' && deterministic === 'boolean' && resolve === 'function';
  },
};

/**
 * Throws ERR_INVALID_OPTION.
 *
 * @internal
 */
export function checkResolver(name: string, value: unknown): void {
  checkArgument(name, value, RESOLVER);
}

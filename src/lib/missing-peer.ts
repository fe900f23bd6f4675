// The error for a missing optional peer dependency. Such a package is imported on first use, so
// that the rest of the library works without it.

import { invalidArgument } from './error-helpers.ts';

/** In a CommonJS bundle, `import()` has become `require`, which has a code of its own. */
const NOT_FOUND: readonly unknown[] = ['ERR_MODULE_NOT_FOUND', 'MODULE_NOT_FOUND'];

/**
 * Returns a handler for `import(name).catch(…)`. Bundlers treat a package as optional only if the
 * `catch` is chained directly to its `import()`.
 */
export function missingPeer(
  call: string,
  name: string,
  version: number,
): (cause: unknown) => never {
  return (cause) => {
    if (!NOT_FOUND.includes((cause as { code?: unknown } | undefined)?.code)) throw cause;
    const message = `${call} needs the package ${name}: npm install ${name}@${version}`;
    throw invalidArgument(message, cause);
  };
}

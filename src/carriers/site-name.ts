// Validates site names, which carriers use without an epoch.
import { invalidOption } from '../host/index.ts';
import { isSiteId } from '../versions/internal.ts';

export function isSite(name: string): boolean {
  // Neither a header nor a frame can hold half of a surrogate pair.
  return isSiteId(`${name}@1`) && !/\p{Surrogate}/u.test(name);
}

/** Throws ERR_INVALID_OPTION. `name` is the name of the option in the error. */
export function checkSite(name: string, site: string): void {
  if (isSite(site)) return;
  throw invalidOption(name, site, "1 to 60 characters without '@' and white space");
}

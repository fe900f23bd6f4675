// The options of HttpCarrier and their checks.
import { checkBoolean, checkKnown, checkObject, checkText, invalidOption } from '../host/index.ts';

export interface HttpCarrierOptions {
  /**
   * The secret shared with each site, by the site's name: `{ us: S }` at the site `eu`, and
   * `{ eu: S }` at `us`. A secret is a random string of 16 characters or more. To replace one
   * without a pause, give a list: calls try them in order, and all are accepted. `setSecrets`
   * changes them later.
   */
  readonly secrets: Readonly<Record<string, string | readonly string[]>>;
  /**
   * Calls other sites, for example through a proxy. Default: `node:http` and `node:https` with
   * connections that stay open, which takes less than half the CPU time.
   */
  readonly fetch?: typeof fetch;
  /** Where the server has this carrier. Default `/sync`. */
  readonly path?: string;
  /**
   * True: also calls `http:` addresses on other machines. Everybody on the way can then read the
   * secret and the data. Default false.
   */
  readonly insecure?: boolean;
}

export const DEFAULT_PATH = '/sync';

const PATH = /^(?:\/[^/?#\s]+)+$/;

/** Throws ERR_INVALID_OPTION. `Secrets` checks the secrets. */
export function checkCarrierOptions(options: HttpCarrierOptions): void {
  checkObject('options', options);
  // A secret may stand under a misspelt name, so the error shows no values.
  const names = Object.fromEntries(Object.keys(options).map((name) => [name, '(not shown)']));
  checkKnown('', names, ['secrets', 'fetch', 'path', 'insecure']);
  const { fetch, insecure, path } = options;
  if (fetch !== undefined && typeof fetch !== 'function') {
    throw invalidOption('fetch', fetch, 'a function like the global fetch');
  }
  if (insecure !== undefined) checkBoolean('insecure', insecure);
  if (path === undefined) return;
  checkText('path', path, 1024);
  if (!PATH.test(path)) {
    throw invalidOption('path', path, "a path such as '/api/sync', without a slash at its end");
  }
}

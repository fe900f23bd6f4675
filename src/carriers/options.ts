// The options of HttpCarrier and their validation.
import { checkBoolean, checkObject, checkText, invalidOption } from '../host/index.ts';
import { checkAuthorities } from '../http/common/index.ts';
import { checkKnown } from '../lib/check-arguments.ts';

/** The options of `HttpCarrier`. */
export interface HttpCarrierOptions {
  /**
   * The secret shared with each site, by site name: `{ us: S }` at the site `eu`, and `{ eu: S }`
   * at `us`. A secret is a random string of at least 16 characters. To rotate one without downtime,
   * pass a list: outgoing requests try its secrets in order, and incoming requests may use any of
   * them. `setSecrets` changes them later.
   */
  readonly secrets: Readonly<Record<string, string | readonly string[]>>;
  /**
   * Sends the requests to other sites, for example through a proxy. Default: `node:http` and
   * `node:https` with keep-alive connections, which need less than half the CPU time.
   */
  readonly fetch?: typeof fetch;
  /**
   * Authorities to trust for `https:` addresses in addition to the usual ones, as PEM contents.
   * It cannot be combined with `fetch`. Default: none.
   */
  readonly ca?: string | Buffer | readonly (string | Buffer)[] | undefined;
  /** The path at which the carrier is mounted. Default `/sync`. */
  readonly path?: string;
  /**
   * Allows `http:` addresses on other hosts. Anyone on the network path can then read the secret
   * and the data. Default false.
   */
  readonly insecure?: boolean;
}

export const DEFAULT_PATH = '/sync';

const PATH = /^(?:\/[^/?#\s]+)+$/;

/** Throws ERR_INVALID_OPTION. `Secrets` checks the secrets. */
export function checkCarrierOptions(options: HttpCarrierOptions): void {
  checkObject('options', options);
  // A misspelt option may hold a secret, so the error shows no values.
  const names = Object.fromEntries(Object.keys(options).map((name) => [name, '(not shown)']));
  checkKnown('', names, ['secrets', 'fetch', 'path', 'insecure', 'ca']);
  const { ca, fetch, insecure, path } = options;
  if (fetch !== undefined && typeof fetch !== 'function') {
    throw invalidOption('fetch', fetch, 'a function like the global fetch');
  }
  if (ca !== undefined) checkAuthorities('ca', ca);
  if (ca !== undefined && fetch !== undefined) {
    throw invalidOption('ca', '(not shown)', 'none beside fetch, which has its own authorities');
  }
  if (insecure !== undefined) checkBoolean('insecure', insecure);
  if (path === undefined) return;
  checkText('path', path, 1024);
  if (!PATH.test(path)) {
    throw invalidOption('path', path, "a path such as '/api/sync', without a slash at its end");
  }
}

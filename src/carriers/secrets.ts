// Tells which site asks, by a secret that it shares with this one.
import { createHash } from 'node:crypto';
import { CoxswainError } from '../errors.ts';
import { checkSecrets, invalidOption } from '../host/index.ts';
import { isObject } from '../lib/check-arguments.ts';
import { HttpError } from './http-error.ts';
import { checkSite } from './site-name.ts';

/** Names the site that asks or answers, percent-encoded. */
export const SITE_HEADER = 'coxswain-site';

/** A secret that any header can hold. */
const PLAIN = /^[\x21-\x7e]{1,1024}$/;
const BEARER = /^bearer +(?=\S)/i;

type SecretsBySite = Readonly<Record<string, string | readonly string[]>>;

export class Secrets {
  /** For each site, the one that was last accepted there comes first. */
  #tokens = new Map<string, readonly string[]>();
  /** Sites by the hash of a token, so the time of a lookup says nothing about a secret. */
  #sites = new Map<string, Set<string>>();

  /** Replaces all secrets, or none. Throws ERR_INVALID_OPTION, which shows no secret. */
  set(secrets: SecretsBySite): void {
    if (!isObject(secrets) || Array.isArray(secrets) || secrets instanceof Map) {
      throw invalidOption('secrets', '(not shown)', 'an object with the secrets of each site');
    }
    const tokens = new Map<string, readonly string[]>();
    const sites = new Map<string, Set<string>>();
    for (const [site, given] of Object.entries(secrets)) {
      checkSite('the name of a site in secrets', site);
      const list = checkSecrets(`secrets.${site}`, given);
      tokens.set(site, [...new Set(list.map(tokenOf))]);
      // A person with curl sends a secret as it is, also one with spaces.
      for (const text of list.flatMap((secret) => [secret, tokenOf(secret)])) {
        const digest = digestOf(text, 'utf8');
        sites.set(digest, (sites.get(digest) ?? new Set<string>()).add(site));
      }
    }
    [this.#tokens, this.#sites] = [tokens, sites];
  }

  /** What to send to a site, in the order to try. Throws ERR_INVALID_OPTION if it has no secret. */
  tokensOf(site: string): readonly string[] {
    const tokens = this.#tokens.get(site);
    if (tokens !== undefined) return tokens;
    throw invalidOption('site', site, 'a site that has a secret, from `secrets` or `setSecrets`');
  }

  /** The site has accepted this token. */
  prefer(site: string, token: string): void {
    const tokens = this.#tokens.get(site) ?? [];
    if (tokens.indexOf(token) <= 0) return;
    this.#tokens.set(site, [token, ...tokens.filter((other) => other !== token)]);
  }

  /**
   * Returns the site that asks `self`. `named` is how it calls itself, because several sites may
   * share a secret. Throws an error of status 401 or 403.
   */
  siteOf(authorization: string | undefined, named: string | undefined, self: string): string {
    const scheme = BEARER.exec(authorization ?? '')?.[0];
    const given = scheme && authorization?.slice(scheme.length).replace(/(?<! ) +$/, '');
    // Servers pass each byte of a header on as one character.
    const known = given === undefined ? undefined : this.#sites.get(digestOf(given, 'latin1'));
    if (known === undefined) {
      const reason = given === undefined ? 'the question has no secret' : 'the secret is unknown';
      const text = `${reason}; accepted: 'authorization: Bearer SECRET', with the secret of a site`;
      throw new HttpError(401, 'ERR_PEER_REFUSED', text, {
        headers: { 'www-authenticate': 'Bearer' },
      });
    }
    const sites = [...known].filter((site) => site !== self);
    const [only, another] = sites;
    if (named === undefined && only !== undefined && another === undefined) return only;
    const site = sites.find((each) => encodeURIComponent(each) === named);
    if (site !== undefined) return site;
    const text =
      named === undefined
        ? `name your site in the header ${SITE_HEADER}: this secret is not that of one other site`
        : `this secret is not the one of the site that the header ${SITE_HEADER} names`;
    throw new CoxswainError('ERR_PEER_REFUSED', text);
  }
}

/** A secret that a header may not hold unchanged travels as a hash. */
function tokenOf(secret: string): string {
  return PLAIN.test(secret) ? secret : digestOf(`coxswain http 1 ${secret}`, 'utf8');
}

function digestOf(text: string, encoding: 'latin1' | 'utf8'): string {
  return createHash('sha256').update(text, encoding).digest('hex');
}

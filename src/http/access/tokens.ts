// Tokens and their rights, from an option or from a file.
import { readFileSync } from 'node:fs';
import { checkText, invalidOption } from '../../host/index.ts';
import {
  BOOLEAN,
  checkArgument,
  checkGuards,
  isPlainObject,
  oneOf,
} from '../../lib/check-arguments.ts';
import { decodeInput } from '../../lib/decode-input.ts';
import { invalidArgument } from '../../lib/error-helpers.ts';
import { checkGrants, type Grant, isPattern } from '../../lib/grants.ts';
import { explainJson } from '../../lib/json-syntax.ts';
import { checkToken, secretDigest } from '../common/index.ts';

/** What a token may do. Each right includes those before it. */
export type Right = 'read' | 'write' | 'admin';

/** A bearer token and its permissions. Give either `token` or `sha256`. */
export interface AccessToken {
  /** The author of its writes. To rotate a token, give two entries the same name. */
  readonly name: string;
  /** 16 random characters or more, in ASCII without spaces. */
  readonly token?: string | undefined;
  /** The SHA-256 digest of the token, in hex, so that members need not store the secret. */
  readonly sha256?: string | undefined;
  /** Beside `grants` it gives nothing, and no grant may exceed it. A file may then omit it. */
  readonly may: Right;
  /**
   * The exact names of the namespaces that it may use. A lock or a job belongs to the namespace
   * before the first `/` in its name, and a defined machine to the namespace with its name.
   * Default: all.
   */
  readonly namespaces?: readonly string[];
  /** In place of `namespaces`: permissions that differ between namespaces, or that use patterns. */
  readonly grants?: readonly Grant[];
  /**
   * Whether it may read `/metrics`. With `namespaces: []`, the token reads no data. Default: true
   * only for a token with neither `namespaces` nor `grants`.
   */
  readonly metrics?: boolean | undefined;
}

/** The sender of a request. */
export interface Principal {
  /** Undefined for the generated token, and for the processes that share a data directory. */
  readonly name: string | undefined;
  /** Its highest right in any namespace. `isAllowed` decides for one namespace. */
  readonly may: Right;
  /** The namespaces that its token names exactly. Undefined if it is not limited to namespaces. */
  readonly namespaces: ReadonlySet<string> | undefined;
  readonly grants?: readonly Grant[];
  readonly metrics?: boolean;
  /**
   * A process that shares the member's data directory. It may do all that the member's own code
   * may.
   */
  readonly sharesFolder?: true;
}

/** Principals by the digests of their tokens. */
export type TokenTable = ReadonlyMap<string, Principal>;

const FIELDS: readonly string[] = [
  'name',
  'token',
  'sha256',
  'may',
  'namespaces',
  'grants',
  'metrics',
];
const RIGHT = oneOf('read', 'write', 'admin');
const HIDDEN = '(not shown)';

/**
 * Checks a list of tokens, or the file at a path. Throws ERR_INVALID_OPTION.
 *
 * @internal
 */
export function checkTokens(tokens: readonly AccessToken[] | string, admin?: string): void {
  const table =
    typeof tokens === 'string' ? parseTokenFile(readTokenFile(tokens)) : tableOf(tokens);
  refuseAdminEntry(table, admin);
}

/** Neither meaning may win: the token would have more rights than its entry, now or without it. */
export function refuseAdminEntry(table: TokenTable, admin: string | undefined): void {
  const entry = admin === undefined ? undefined : table.get(secretDigest(admin));
  if (entry === undefined) return;
  throw invalidArgument(
    `the admin's token is also the entry '${entry.name}' in tokens. Remove the option token or ` +
      'COXSWAIN_TOKEN from this member, or give the admin a token of its own',
  );
}

/** Throws ERR_INVALID_OPTION, which shows no secret. */
export function tableOf(tokens: unknown): TokenTable {
  if (!Array.isArray(tokens)) {
    throw invalidOption('tokens', HIDDEN, 'a list of { name, token, may }, or the path of a file');
  }
  const table = new Map<string, Principal>();
  for (const [at, entry] of tokens.entries()) {
    const place = `tokens[${at}]`;
    if (!isPlainObject(entry) || Object.keys(entry).some((field) => !FIELDS.includes(field))) {
      throw invalidOption(place, HIDDEN, `an object with the fields ${FIELDS.join(', ')}`);
    }
    const given = entry as unknown as AccessToken;
    const digest = digestOf(place, given);
    if (table.has(digest)) {
      const accepted = 'a token that no other entry has; for several permissions, use grants';
      throw invalidOption(place, HIDDEN, accepted);
    }
    const { metrics } = given;
    if (metrics !== undefined) checkArgument(`${place}.metrics`, metrics, BOOLEAN);
    table.set(digest, { ...principalOf(place, given), ...(metrics !== undefined && { metrics }) });
  }
  return table;
}

export function readTokenFile(path: string): Buffer {
  try {
    return readFileSync(path);
  } catch (error) {
    // The "path" may be a token in the wrong option, so the message has only the code.
    const { code } = error as NodeJS.ErrnoException;
    throw invalidArgument(
      `the file in tokens cannot be read (${code}); a single token goes in token`,
    );
  }
}

export function parseTokenFile(bytes: Buffer): TokenTable {
  const text = decodeInput(bytes, (fault) => invalidArgument(`the file in tokens ${fault}`));
  let tokens: unknown;
  try {
    tokens = JSON.parse(text.trim());
  } catch {
    // The parser's message quotes the text.
    const fault = explainJson(text);
    throw invalidArgument(
      `the file in tokens is not JSON: ${fault} It must hold a list of { name, token, may }`,
    );
  }
  return tableOf(tokens);
}

function digestOf(place: string, { sha256, token }: AccessToken): string {
  if (sha256 === undefined) {
    checkToken(`${place}.token`, token);
    return secretDigest(token ?? '');
  }
  const isDigest = typeof sha256 === 'string' && /^[\da-f]{64}$/i.test(sha256);
  if (isDigest && token === undefined) return sha256.toLowerCase();
  throw invalidOption(`${place}.sha256`, HIDDEN, '64 hex digits, in an entry without token');
}

function principalOf(place: string, token: AccessToken): Principal {
  const { may, name, namespaces } = token;
  checkText(`${place}.name`, name, 255);
  if (token.grants !== undefined) return principalWithGrants(place, token);
  checkArgument(`${place}.may`, may, RIGHT);
  if (namespaces === undefined) checkGuards(`${place}.`, token, ['namespaces', 'grants']);
  if (namespaces === undefined) return { name, may, namespaces };
  const isName = (each: unknown) =>
    typeof each === 'string' && /^[^/]+$/.test(each) && each !== '*';
  if (may === 'admin' || !Array.isArray(namespaces) || !namespaces.every(isName)) {
    const accepted =
      "a list of names without '/'; leave it out for all, and for an admin. Patterns go in grants";
    throw invalidOption(`${place}.namespaces`, namespaces, accepted);
  }
  return { name, may, namespaces: new Set(namespaces) };
}

function principalWithGrants(place: string, token: AccessToken): Principal {
  if (token.namespaces !== undefined) {
    throw invalidArgument(`${place} has both namespaces and grants; move the names into a grant`);
  }
  const grants = checkGrants(`${place}.grants`, token.grants);
  const may = grants.some((grant) => grant.may === 'write') ? 'write' : 'read';
  if (![undefined, may, 'write'].includes(token.may)) {
    throw invalidOption(`${place}.may`, token.may, `'${may}', the highest right in its grants`);
  }
  const names = grants.flatMap(({ namespaces }) => namespaces).filter((name) => !isPattern(name));
  return { name: token.name, may, namespaces: new Set(names), grants };
}

export function principalJson({ grants, may, metrics, name, namespaces }: Principal): string {
  return JSON.stringify({ name, may, namespaces: namespaces && [...namespaces], grants, metrics });
}

/** The names of the entries that differ. A token that was replaced is both added and removed. */
export function tableChanges(
  before: TokenTable,
  after: TokenTable,
): Record<'added' | 'changed' | 'removed', readonly (string | undefined)[]> {
  const onlyIn = (one: TokenTable, other: TokenTable) =>
    [...one].filter(([digest]) => !other.has(digest)).map(([, { name }]) => name);
  const changed = [...after].flatMap(([digest, principal]) => {
    const isSame = principalJson(before.get(digest) ?? principal) === principalJson(principal);
    return isSame ? [] : [principal.name];
  });
  return { added: onlyIn(after, before), changed, removed: onlyIn(before, after) };
}

/** A `*` in `namespaces` stays literal, so that no token gains permissions by an upgrade. */
export function patternWarnings(table: TokenTable): ReadonlySet<string> {
  const warnings = [...table.values()].flatMap(({ name, namespaces = [] }) => {
    const starred = [...namespaces].find((each) => each.includes('*'));
    if (starred === undefined) return [];
    const advice = 'which is an exact name there; for a pattern, use grants';
    return `the token '${name}' has '${starred}' in namespaces, ${advice}`;
  });
  return new Set(warnings);
}

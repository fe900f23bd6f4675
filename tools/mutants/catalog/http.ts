// Bugs in the API over HTTP: rights that are not checked, and conditions that are dropped.
import { fromRows, type Mutant } from '../mutant.ts';

const AUTHENTICATOR = 'src/http/access/authenticator.ts';
const KEYS = 'src/http/paths/keys.ts';
const RIGHTS = 'src/http/access/rights.ts';

export const HTTP: readonly Mutant[] = fromRows('docs/reference/http.md', [
  [
    'reader-may-write',
    'a token that may only read sends commands through the client',
    RIGHTS,
    'read: 0, write: 1,',
    'read: 1, write: 1,',
  ],
  [
    'condition-reads-any-key',
    'a condition tells a token about a key outside its namespaces',
    RIGHTS,
    'for (const condition of conditions) checkCondition(principal, condition);',
    '',
  ],
  [
    'batch-writes-anywhere',
    'the namespace of a batch of writes is not checked against the token',
    RIGHTS,
    "checkWrite(principal, { namespace: command.namespace, key: '' });",
    '',
  ],
  [
    'writer-may-compact',
    'a token that is no admin compacts the history or evicts the holder of a lock',
    RIGHTS,
    "    case 'erase':\n      requireRight(principal, 'admin');",
    "    case 'erase':",
  ],
  [
    'all-namespaces-are-listed',
    'a token sees the names of namespaces in which it has no rights',
    RIGHTS,
    "if (query.type !== 'namespaces' || principal.namespaces === undefined) return query;",
    'if (query) return query;',
  ],
  [
    'author-is-taken-on-trust',
    'a write is recorded under the name that its caller has given, not that of its token',
    RIGHTS,
    'Object.assign(command, { by: name });',
    "if (!('by' in command)) Object.assign(command, { by: name });",
  ],
  [
    'lease-of-another-token',
    'a token revokes a lease that was granted to another one',
    'src/http/access/lease-owners.ts',
    ': owner === name) continue;',
    ': true) continue;',
  ],
  [
    'session-needs-no-proof',
    'a token uses a session that another token has opened',
    'src/http/access/session-proofs.ts',
    'given.length === expected.length && timingSafeEqual(given, expected)',
    'given && expected',
  ],
  [
    'withdrawn-token-stays-valid',
    'a token works on after it has been removed from the file',
    AUTHENTICATOR,
    'this.#use(parseTokenFile(bytes));\n        logger',
    'this.#use(new Map([...this.#table, ...parseTokenFile(bytes)]));\n        logger',
  ],
  [
    'any-token-is-the-generated-one',
    'a member without tokens serves every request',
    AUTHENTICATOR,
    'digest === this.#findGenerated() ? OWN_USER : undefined',
    'OWN_USER',
  ],
  [
    'if-match-is-ignored',
    'a write with an outdated ETag overwrites that of another editor',
    KEYS,
    '    conditions.push({ namespace, key, revision });\n',
    '',
  ],
  [
    'empty-key-deletes-the-namespace',
    'a DELETE whose key is missing deletes all keys of the namespace',
    'src/http/paths/housekeeping.ts',
    "const prefix = parameters.text('prefix');",
    "const prefix = parameters.text('prefix') ?? '';",
  ],
]);

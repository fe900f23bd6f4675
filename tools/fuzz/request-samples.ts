// Valid requests over HTTP, of every kind, and changed copies of them.
import type { AccessToken } from '../../src/http/index.ts';
import {
  CALLS_TYPE,
  CLOSE,
  COMMAND,
  decodeResponse,
  decodeValue,
  encodeValue,
  OPEN,
  type OpenedSession,
  POLL,
  QUERY,
} from '../../src/http/protocol/index.ts';
import { nextInteger, type Prng } from '../../src/lib/prng.ts';
import { changeField, IN_JSON, IN_MSGPACK, pick } from './change-message.ts';
import { mutate } from './mutate.ts';

export interface FuzzRequest {
  readonly method: string;
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Uint8Array;
  readonly isAdmin: boolean;
}

/** The namespace in which the token `shop` has no rights. */
export const VAULT = 'vault';
export const TOKENS: readonly AccessToken[] = [
  { name: 'shop', token: 'shop-0123456789abcdef', may: 'write', namespaces: ['shop'] },
  { name: 'admin', token: 'admin-0123456789abcdef', may: 'admin' },
];

const NAME = { namespace: 'shop', key: 'k' };
const WRITE = { ...NAME, content: Uint8Array.of(0x31), contentType: 'application/json' };
const CONDITIONS = [
  { ...NAME, revision: 'any' },
  { namespace: 'shop', fewerThan: 9 },
  { lock: 'shop/l', token: 1 },
];
const CALLS: readonly (readonly [kind: number, value: unknown, isAdmin?: true])[] = [
  [COMMAND, { type: 'write', writes: [{ ...WRITE, keepMs: 9000 }], labels: { a: 'b' } }],
  [COMMAND, { type: 'write', writes: [{ ...WRITE, lease: 5 }], conditions: CONDITIONS }],
  [COMMAND, { type: 'write', writes: [{ ...NAME, rollbackTo: 1, by: 'x' }], reason: 'y' }],
  [COMMAND, { type: 'batch', namespace: 'shop', writes: Uint8Array.of(0, 1, 0, 1, 1, 0x6b, 0x31) }],
  [COMMAND, { type: 'grant', ttlMs: 9000 }],
  [COMMAND, { type: 'renew', leases: [5, 6] }],
  [COMMAND, { type: 'revoke', lease: 6 }],
  [COMMAND, { type: 'acquire', lock: 'shop/l', claim: 'c', ttlMs: 9000, limit: 1, wait: true }],
  [COMMAND, { type: 'pin', ...NAME, version: 1, tag: 't' }],
  [COMMAND, { type: 'machine', machine: 'shop', call: ['pay', 1, { to: 'x' }] }],
  [COMMAND, { type: 'prune', namespace: 'shop', policy: { maxVersions: 2 } }, true],
  [COMMAND, { type: 'evict', lock: 'shop/l', token: 1 }, true],
  [QUERY, [{ type: 'get', ...NAME, version: 1 }, 'local']],
  [QUERY, [{ type: 'list', namespace: 'shop', prefix: '', after: 'a', limit: 9 }, undefined]],
  [QUERY, [{ type: 'history', ...NAME, after: 0, limit: 9 }, 'linearizable']],
  [QUERY, [{ type: 'lock', lock: 'shop/l' }]],
  [QUERY, [{ type: 'lease', lease: 5 }]],
  [QUERY, [{ type: 'namespaces', after: 'a', only: ['shop'], limit: 9 }]],
  [QUERY, [{ type: 'changes', namespace: 'shop', prefix: '', since: 1, after: 'a' }]],
  [QUERY, [{ type: 'retention', revision: 1, writes: 9, supersededBytes: 9 }]],
  [QUERY, [{ type: 'settings' }], true],
  [COMMAND, { type: 'write', writes: [{ ...NAME, delete: true, ifExists: true }] }],
  [COMMAND, { type: 'configure', settings: { keepVersions: 9 } }, true],
  [POLL, ['id', [['shop/', true, 0]], [5]]],
  [CLOSE, []],
];
const LINES: readonly (readonly [line: string, body: string, header?: string, value?: string])[] = [
  ['PUT /v1/keys/shop/k?reason=a+b', '{"a":[1,"b"]}', 'content-type', 'application/json'],
  ['PUT /v1/keys/shop/a%2Fb', 'text', 'content-type', 'text/plain; charset=utf-8'],
  ['PUT /v1/keys/shop/k', '1', 'if-match', '"2"'],
  ['DELETE /v1/keys/shop/a/b', '', 'if-none-match', '*'],
  ['GET /v1/keys/shop/k?version=1&meta', '', 'if-none-match', 'W/"1", "2"'],
  ['GET /v1/keys/shop/?prefix=k&after=a&limit=10&revision=2', ''],
  ['GET /v1/keys/shop/%2e%2e/vault/k', ''],
  ['GET /v1/history/shop/k?before=9&after=0&limit=10', ''],
  ['POST /v1/rollback/shop/k', '{"version":1}'],
  ['GET /v1/watch/shop?prefix=k&after=0', '', 'last-event-id', '0123456789abcdef:1'],
  ['GET /v1/token', ''],
  ['GET /v1/namespaces?after=a&limit=10', ''],
  ['PUT /v1/keys/shop/t?ttl=1.5h', '1'],
  ['DELETE /v1/keys/shop/?prefix=a&atomic&dryRun=false', '', 'if-match', '"9999"'],
  ['POST /v1/rollback/shop/?prefix=a&reason=b', '{"revision":2}'],
  ['POST /v1/import/shop?prefix=i.&overwrite&deleteMissing&format=json', '{"a":{"b":1}}'],
  ['GET /v1/changes/shop?prefix=k&revision=3&limit=2', ''],
  ['GET /v1/export/shop?format=yaml&revision=2&prefix=k', ''],
  ['POST /v1/settings', '{"keepVersions":9,"maxPins":999}'],
  ['POST /v1/compact', '{"revision":1}'],
  ['GET /v1/locks?after=a', ''],
  ['GET /v1/jobs?after=a', ''],
  ['PUT /v1/keys/.cluster/schedules/shop/j', '{"text":"0 2 * * * UTC"}'],
  ['PUT /v1/keys/.cluster/runs/shop/j', '{"nextAt":9,"lastRun":{"dueAt":1,"error":"e"}}'],
  ['DELETE /v1/locks/shop/l?holder=1', ''],
  ['POST /v1/members', '{"remove":["z"],"promote":["y"],"ifVersion":1}'],
  ['POST /v1/leader', '{"to":"z"}'],
];
const FOR_ADMINS = /^(DELETE \/v1\/locks|POST \/v1\/(members|leader|settings|compact))/;
const VALUES = [...IN_MSGPACK, VAULT, VAULT, `${VAULT}/`, [VAULT], { toString: 1, valueOf: 1 }];
const PIECES = ['%', '%00', '%ff', '/../', '%2F', '//', '?', '&', '=', '-1', '1e9', VAULT].map(
  (piece) => Buffer.from(piece),
);

export class RequestSamples {
  readonly #prng: Prng;
  #session: OpenedSession = [0, ''];
  #sequence = 0;

  constructor(prng: Prng) {
    this.#prng = prng;
  }

  /** A valid request for a new session. Pass the body of its response to `opened`. */
  opening(): FuzzRequest {
    return callsRequest(encodeValue(this.#envelope(OPEN, new Uint8Array(0))), false);
  }

  opened(body: Uint8Array): void {
    const [reply = body] = decodeResponse(body, 1).replies ?? [];
    [, this.#session] = decodeValue(reply, 'member') as [number, OpenedSession];
    this.#sequence = 0;
  }

  next(): FuzzRequest {
    return nextInteger(this.#prng, 0, 5) < 3 ? this.#changedCall() : this.#changedLine();
  }

  #envelope(kind: number, body: Uint8Array): object {
    const [session, proof] = this.#session;
    const calls = [[kind, kind === COMMAND ? ++this.#sequence : 0, body]];
    return { cluster: '', index: 0, waitMs: 20_000, session, proof, floor: 0, calls };
  }

  /** Most changes replace a field of the call, so that they reach the code behind the decoders. */
  #changedCall(): FuzzRequest {
    const prng = this.#prng;
    const [kind, sample, isAdmin = false] = pick(prng, CALLS);
    const choice = nextInteger(prng, 0, 10);
    const holder = { value: structuredClone(sample) };
    if (choice < 7) changeField(prng, holder, () => pick(prng, VALUES));
    const call = Uint8Array.from(encodeValue(holder.value));
    const envelope = this.#envelope(kind, choice === 7 ? mutate(prng, call, [call]) : call);
    if (choice === 8) changeField(prng, envelope, () => pick(prng, VALUES));
    const body = Uint8Array.from(encodeValue(envelope));
    return callsRequest(choice === 9 ? mutate(prng, body, [body]) : body, isAdmin);
  }

  #changedLine(): FuzzRequest {
    const prng = this.#prng;
    const [line, text, header = 'accept', value = '*/*'] = pick(prng, LINES);
    const [method = '', path = ''] = line.split(' ');
    const isAdmin = FOR_ADMINS.test(line);
    const choice = nextInteger(prng, 0, text.startsWith('{') ? 6 : 4);
    const headers = { ...bearer(isAdmin), [header]: choice === 3 ? this.#damaged(value) : value };
    let body: Uint8Array = Uint8Array.from(Buffer.from(text));
    if (choice === 4) body = mutate(prng, body, PIECES);
    if (choice === 5) {
      const fields: unknown = JSON.parse(text);
      changeField(prng, fields, () => pick(prng, IN_JSON));
      body = Buffer.from(JSON.stringify(fields));
    }
    const kept = path.search(/(?<=^\/v1\/\w+)\b/);
    return { method, path: choice < 3 ? this.#damaged(path, kept) : path, headers, body, isAdmin };
  }

  /** Node.js sends no control characters, so they are percent-encoded. */
  #damaged(text: string, kept = 0): string {
    const bytes = mutate(this.#prng, Uint8Array.from(Buffer.from(text)), PIECES, kept);
    return Buffer.from(bytes)
      .toString('latin1')
      .replace(/[^!-~\x80-\xff]/g, encodeURIComponent);
  }
}

function callsRequest(body: Uint8Array, isAdmin: boolean): FuzzRequest {
  const headers = { ...bearer(isAdmin), 'content-type': CALLS_TYPE };
  return { method: 'POST', path: '/v1/calls', headers, body, isAdmin };
}

function bearer(isAdmin: boolean): Readonly<Record<string, string>> {
  return { authorization: `Bearer ${TOKENS[isAdmin ? 1 : 0]?.token}` };
}

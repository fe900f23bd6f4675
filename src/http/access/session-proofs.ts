// Keeps a token that is limited to namespaces out of the sessions of others. The id of a session is
// a log index, which anybody can guess, and the log does not record who has opened it. Whoever can
// name a session can close it, or use up its sequence numbers.
//
// So such a token gets a proof with each session that it opens: an HMAC of the session and the
// token's name. Every member must accept the proof, so its secret is a key in an internal
// namespace. The first such session writes it. A token for all namespaces needs no proof, since it
// could delete every key anyway.
import { createHmac, randomBytes, timingSafeEqual } from 'node:crypto';
import type { WaitOptions } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { type KvResult, refusalError } from '../../kv/index.ts';
import { assert } from '../../lib/assert.ts';
import type { Gateway } from '../gateway.ts';
import type { CallsRequest, OpenedSession } from '../protocol/index.ts';
import type { Principal } from './tokens.ts';

const SECRET = { namespace: '.cluster', key: 'session-secret' } as const;

export class SessionProofs {
  readonly #gateway: Gateway;
  #secret: Uint8Array | undefined;

  constructor(gateway: Gateway) {
    this.#gateway = gateway;
  }

  async open(principal: Principal, cluster: string, wait: WaitOptions): Promise<OpenedSession> {
    const { relay } = this.#gateway.node;
    if (principal.namespaces === undefined) return [await relay.open(wait), ''];
    const secret = this.#storedSecret() ?? (await this.#createSecret(wait));
    const session = await relay.open(wait);
    return [session, proofOf(secret, cluster, session, principal)];
  }

  /**
   * Returns an error unless the token may use the session of the request. The client then opens
   * another session, which is right if its token has been renamed or limited since.
   */
  refusalOf(
    principal: Principal,
    cluster: string,
    { proof = '', session }: CallsRequest,
  ): CoxswainError | undefined {
    if (session === 0 || principal.namespaces === undefined) return undefined;
    // This member has applied the index that the client has seen, which includes the secret.
    const secret = this.#storedSecret();
    if (secret !== undefined) {
      const given = Buffer.from(proof);
      const expected = Buffer.from(proofOf(secret, cluster, session, principal));
      if (given.length === expected.length && timingSafeEqual(given, expected)) return undefined;
    }
    const message = `the token '${principal.name}' has not opened the session ${session}`;
    return new CoxswainError('ERR_SESSION_EXPIRED', message, { outcome: 'not-applied' });
  }

  #storedSecret(): Uint8Array | undefined {
    this.#secret ??= this.#gateway.keys.query({ type: 'get', ...SECRET }).versions[0]?.content;
    return this.#secret;
  }

  async #createSecret(wait: WaitOptions): Promise<Uint8Array> {
    const writes = [{ ...SECRET, content: randomBytes(32) }];
    const command = { type: 'write', writes, conditions: [{ ...SECRET, revision: 0 }] };
    const result = (await this.#gateway.node.propose(command as never, wait)).result as KvResult;
    // If the condition has failed, another request was first.
    if (!result.ok && result.reason !== 'condition') throw refusalError(result);
    await this.#gateway.catchUp(wait);
    const secret = this.#storedSecret();
    assert(secret !== undefined, 'no client can delete the secret');
    return secret;
  }
}

function proofOf(secret: Uint8Array, cluster: string, session: number, { name }: Principal) {
  return createHmac('sha256', secret).update(`${cluster}/${session}/${name}`).digest('base64url');
}

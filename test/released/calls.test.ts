// The requests and responses of `POST /v1/calls` as 0.2 sent them, in hex.
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { decodeRequest, decodeValue, encodeValue, OPEN } from '../../src/http/protocol/index.ts';
import { ask, served } from '../support/http/served.ts';

const token = 'shop-0123456789abcdef';
const tokens = [{ name: 'shop', token, may: 'write', namespaces: ['flags'] }];
const stored = JSON.parse(readFileSync(new URL('calls-0.2.json', import.meta.url), 'utf8'));
const exchanges = stored.exchanges.map((pair) => pair.map((hex) => Buffer.from(hex, 'hex')));

/** Keeps the fields, their types and the positions in lists. Values differ from run to run. */
function shapeOf(value) {
  if (value instanceof Uint8Array) return 'bytes';
  if (Array.isArray(value)) return value.map(shapeOf);
  if (typeof value !== 'object' || value === null) return typeof value;
  return Object.fromEntries(Object.entries(value).map(([name, one]) => [name, shapeOf(one)]));
}

function opened(bytes) {
  const response = decodeValue(bytes, 'member');
  return { ...response, replies: response.replies.map((reply) => decodeValue(reply, 'member')) };
}

test('a member answers the requests of a client from 0.2 with all that it expects', async () => {
  const { url } = await served({ handler: { tokens, urls: [] } });
  let [session, proof] = [0, ''];
  for (const [sent, received] of exchanges) {
    const request = decodeRequest(sent);
    const own = { cluster: '', index: 0, ...(request.session > 0 && { session, proof }) };
    const body = encodeValue({ ...request, ...own });
    const headers = { 'content-type': stored.type };
    const now = opened((await ask(url, 'POST /v1/calls', { body, token, headers })).bytes);
    const then = opened(received);
    expect(shapeOf(now)).toMatchObject(shapeOf(then));
    expect(now.replies.map(([kind]) => kind)).toEqual(then.replies.map(([kind]) => kind));
    if (request.calls[0]?.[0] === OPEN) [session, proof] = now.replies[0][1];
  }
});

// The requests and responses of `POST /v1/calls` as 0.2 sent them, in hex.
import { readFileSync } from 'node:fs';
import { buffer } from 'node:stream/consumers';
import { expect, test } from 'vitest';
import {
  CALLS_TYPE,
  decodeRequest,
  decodeValue,
  encodeValue,
  OPEN,
  POLL,
} from '../../src/http/protocol/index.ts';
import { ask, listen, served } from '../support/http/served.ts';
import { converse, token, tokens } from './calls.ts';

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

test('a client sends the calls of 0.2, and reads the responses of a member from 0.2', async () => {
  // A poll has a random id.
  const callsIn = (bytes) => {
    const { calls, proof, session } = decodeRequest(bytes);
    const fixed = ([kind, sequence, body]) =>
      kind === POLL ? decodeValue(body, 'client').slice(1) : [kind, sequence, [...body]];
    return JSON.stringify([session, proof, calls.map(fixed)]);
  };
  const responses = new Map(exchanges.map(([sent, received]) => [callsIn(sent), received]));
  const { url } = await listen(async (request, response) => {
    const known = responses.get(callsIn(await buffer(request)));
    response.writeHead(known ? 200 : 404, { 'content-type': CALLS_TYPE }).end(known);
  });
  expect(await converse(url)).toEqual(stored.result);
});

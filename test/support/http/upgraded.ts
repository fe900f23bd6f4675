// The client's side of an upgraded connection, which the test plays byte by byte.
import { once } from 'node:events';
import http from 'node:http';
import https from 'node:https';
import { onTestFinished } from 'vitest';
import { HEADER_BYTES, MessageReader, writeHeader } from '../../../src/encoding/framing/index.ts';
import { CALLS_PROTOCOL, decodeValue, POLL, REQUEST } from '../../../src/http/protocol/index.ts';
import { SIGNED } from './own-token.ts';
import { encodeCalls, until } from './served.ts';

/** A call that waits for a key that nobody writes. */
export const POLLING = [POLL, 0, ['id', [['a/never', false, 0]], []]];

export function headerOf(kind, bodyBytes) {
  const header = Buffer.alloc(HEADER_BYTES);
  writeHeader(header, kind, bodyBytes);
  return header;
}

/** A request with the calls `[kind, sequence, value]`. */
export function callsMessage(calls = [], more = {}) {
  const body = encodeCalls(calls, more);
  return Buffer.concat([headerOf(REQUEST, body.length), body]);
}

export async function upgraded(url, more = {}, options = {}) {
  const headers = { connection: 'upgrade', upgrade: CALLS_PROTOCOL, ...SIGNED, ...more };
  const { get } = url.startsWith('https') ? https : http;
  const sent = get(url, { path: '/v1/calls', headers, agent: false, ...options });
  sent.on('response', ({ statusCode }) => sent.destroy(new Error(`status ${statusCode}`)));
  const [, socket] = await once(sent, 'upgrade');
  onTestFinished(() => void socket.destroy());
  const [reader, messages] = [new MessageReader(2 ** 30), []];
  const take = (kind, body) => {
    const value = decodeValue(body, 'member');
    const replies = value.replies?.map((reply) => decodeValue(reply, 'member'));
    return messages.push([kind, { ...value, replies }]) > 0;
  };
  socket.on('error', () => undefined).on('data', (bytes) => reader.push(bytes, take));
  const next = () => until(() => messages.shift() ?? Promise.reject(new Error('no message')));
  const call = (bytes) => {
    socket.write(bytes);
    return next();
  };
  const closed = new Promise((resolve) => socket.on('close', resolve));
  return { call, closed, messages, next, socket };
}

// One HTTPS request of the drill.
import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { type RequestOptions, request } from 'node:https';
import { finished } from 'node:stream/promises';

export interface DrillRequest extends Pick<RequestOptions, 'agent' | 'ca' | 'signal'> {
  readonly token: string;
  readonly body?: string | Uint8Array | undefined;
  readonly headers?: Readonly<Record<string, string>> | undefined;
  /** The response is not read. */
  readonly isStuck?: boolean | undefined;
}

/** Rejects with an error whose `code` is the status, unless that is 200. */
export async function sendRequest(url: string, line: string, given: DrillRequest): Promise<void> {
  const { body, isStuck, token, ...options } = given;
  const [method, path] = line.split(' ');
  const headers = { ...given.headers, authorization: `Bearer ${token}` };
  const sent = request(url, { agent: false, ...options, method, path, headers }).end(body);
  const [response] = (await once(sent, 'response')) as [IncomingMessage];
  sent.on('error', () => undefined);
  await finished(isStuck ? response : response.resume());
  const code = response.statusCode;
  if (code !== 200) throw Object.assign(new Error(`the status is ${code}`), { code });
}

// Clusters that share a folder. They are in this process, but meet only at their sockets.
import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished } from 'vitest';
import { fetchSigned } from '../http/own-token.ts';
import { listOf, open, PATIENTLY, recordingLogger } from './members.ts';

export async function sharedFolder(common = {}) {
  const { lines, logger } = recordingLogger();
  const options = { ...(await listOf('a'))('a'), shared: true, logger, ...common };
  const join = (own = {}) => open({ ...options, ...own });
  const logged = (pattern: RegExp) =>
    expect.poll(() => lines, PATIENTLY).toContainEqual(expect.stringMatching(pattern));
  return { options, join, lines, logged };
}

/** For each, whether it runs the member. */
export const holders = (...clusters) => clusters.map(({ node }) => node !== undefined);

/** Resolves with the URL of a server that is closed after the test. */
export async function mounted(listener: RequestListener): Promise<string> {
  const server = createServer(listener).listen(0, '127.0.0.1');
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, 'listening');
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

export async function answerOf(url: string, init: RequestInit = {}): Promise<string> {
  const response = await fetchSigned(url, init);
  return `${response.status} ${await response.text()}`;
}

// Sites that speak HTTP, on servers that the tests start on this machine.
import { createServer, type RequestListener, request, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import {
  HttpCarrier,
  type HttpCarrierOptions,
  type SyncAnswer,
  type SyncCarrier,
} from 'coxswain/carriers';
import { onTestFinished } from 'vitest';

export const SECRET = 'a-secret-that-eu-and-us-share';

/** Echoes the sender and the request. */
const echo: SyncAnswer = async (from, message) =>
  Buffer.from(JSON.stringify({ from, message: Buffer.from(message).toString() }));

/** Returns the server's address. */
export async function listen(server: Server): Promise<string> {
  await new Promise<void>((resolve) => void server.listen(0, '127.0.0.1', resolve));
  onTestFinished(() => {
    server.close();
    server.closeAllConnections();
  });
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

export function serve(handler: RequestListener): Promise<string> {
  return listen(createServer(handler));
}

export async function openCarrier(
  site: string,
  answer: SyncAnswer = echo,
  options: Partial<HttpCarrierOptions> = {},
): Promise<HttpCarrier> {
  const other = site === 'eu' ? 'us' : 'eu';
  const carrier = new HttpCarrier({ secrets: { [other]: SECRET }, ...options });
  onTestFinished(() => carrier.close());
  await carrier.open(site, answer);
  return carrier;
}

export interface Sent {
  readonly method?: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string | Uint8Array;
}

/** Sends a request as a person would with curl, with the secret unless `headers` has another. */
export async function curl(
  url: string,
  { method = 'GET', headers = {}, body }: Sent = {},
): Promise<{ status: number | undefined; headers: NodeJS.Dict<string | string[]>; body: string }> {
  const all = { authorization: `Bearer ${SECRET}`, ...headers };
  return new Promise((resolve, reject) => {
    const call = request(url, { method, headers: all, agent: false }, async (response) => {
      const { headers: received, statusCode: status } = response;
      resolve({ status, headers: received, body: await text(response) });
    });
    call.on('error', reject);
    call.end(body);
  });
}

/** Sends a request from `eu` to `us` at this address. */
export function askUs(
  eu: SyncCarrier,
  address: string,
  message: string | Uint8Array = 'question',
  { signal = new AbortController().signal, timeoutMs = 50_000 } = {},
): Promise<string> {
  const asked = eu.ask('us', address, Buffer.from(message), { signal, timeoutMs });
  return asked.then((answer) => Buffer.from(answer).toString());
}

// Stands for a payment service that honours idempotency keys, and declines more than 100.00.
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';

export interface Payments {
  readonly url: string;
  /** The order of each request, and that of each charge by its idempotency key. */
  readonly requests: readonly string[];
  readonly charges: ReadonlyMap<string, string>;
  /** The header `traceparent` of each request. */
  readonly traces: readonly unknown[];
  close(): void;
}

/** Each answer waits for `delay`, after the card has been charged. */
export async function startPayments(delay?: () => Promise<unknown>): Promise<Payments> {
  const requests: string[] = [];
  const traces: unknown[] = [];
  const charges = new Map<string, string>();
  const server = createServer((request, response) => {
    const answer = async () => {
      const { cents, order } = (await json(request)) as { cents: number; order: string };
      const key = String(request.headers['idempotency-key']);
      requests.push(order);
      traces.push(request.headers['traceparent']);
      if (cents <= 10_000) charges.set(key, order);
      await delay?.();
      response.statusCode = charges.has(key) ? 200 : 402;
      response.end(charges.has(key) ? `receipt ${key}` : 'the card was declined');
    };
    answer().catch(() => response.destroy());
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return { url, requests, charges, traces, close: () => void server.close().closeAllConnections() };
}

// Sends requests to the instances of a service in turn, as a load balancer would. It writes HTTP by
// hand, because a full client would take more of the shared cores than the service does.
import { connect, type Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { LOOPBACK } from '../processes/addresses.ts';
import type { ProcessResult } from '../processes/messages.ts';
import { measureLoad } from '../processes/serve-loads.ts';
import { median, percentile } from '../report/statistics.ts';

export type ServiceLoad = {
  /** The share of the requests that are transfers. The others read a balance. */
  readonly writes: number;
  readonly isStale?: boolean;
} & ({ readonly connections: number } | { readonly perSecond: number });

export interface LoadResult extends Pick<ProcessResult, 'perSecond' | 'p50Ms' | 'p99Ms'> {
  /** The medians of the reads and of the writes, if the load has any. */
  readonly readMs?: number | undefined;
  readonly writeMs?: number | undefined;
}

export const MAX_STALENESS_MS = 500;

interface Instance {
  readonly port: number;
  readonly idle: Connection[];
}

export class HttpLoad {
  readonly #instances: readonly Instance[];
  #sent = 0;
  #transfers = 0;

  constructor(ports: readonly number[]) {
    this.#instances = ports.map((port) => ({ port, idle: [] }));
  }

  /** Rejects unless the service has stored exactly the transfers that it has confirmed. */
  async measure(load: ServiceLoad, windowMs: number): Promise<LoadResult> {
    const read = load.isStale ? 'GET /stale-balance' : 'GET /balance';
    const reads: number[] = [];
    const writes: number[] = [];
    const act = async () => {
      const isWrite = Math.random() < load.writes;
      if (isWrite) this.#transfers++;
      const sentMs = performance.now();
      await this.#request(isWrite ? 'POST /transfer' : read);
      (isWrite ? writes : reads).push(performance.now() - sentMs);
    };
    const result = await ('connections' in load
      ? measureLoad(act, { clients: load.connections, settleMs: windowMs / 10, windowMs })
      : measureArrivals(act, load.perSecond, windowMs));
    const stored = Number(
      String(await this.#request('GET /count'))
        .split('\r\n')
        .at(-1),
    );
    const [readMs, writeMs] = [reads, writes].map((all) => (all.length ? median(all) : undefined));
    if (stored === this.#transfers) return { ...result, readMs, writeMs };
    throw new Error(`${this.#transfers} transfers were confirmed, but ${stored} are stored`);
  }

  async #request(line: string): Promise<Buffer> {
    const { idle, port } = this.#instances[this.#sent++ % this.#instances.length] as Instance;
    const connection = idle.pop() ?? new Connection(port);
    const response = await connection.send(`${line} HTTP/1.1\r\nHost: bank\r\n\r\n`);
    idle.push(connection);
    return response;
  }
}

/**
 * Requests arrive at random, as from many users, and none waits for the one before it. Timers are
 * late by about as long as a request takes, so each time counts from when its request is sent.
 */
async function measureArrivals(
  act: () => Promise<unknown>,
  perSecond: number,
  windowMs: number,
): Promise<LoadResult> {
  const calls: Promise<number>[] = [];
  const startMs = performance.now();
  const gapMs = () => (-Math.log(1 - Math.random()) * 1000) / perSecond;
  for (let dueMs = startMs; dueMs < startMs + windowMs; dueMs += gapMs()) {
    const waitMs = dueMs - performance.now();
    if (waitMs > 0) await sleep(waitMs);
    const sentMs = performance.now();
    calls.push(act().then(() => performance.now() - sentMs));
  }
  const times = await Promise.all(calls);
  return {
    perSecond: (1000 * times.length) / (performance.now() - startMs),
    p50Ms: percentile(times, 0.5),
    p99Ms: percentile(times, 0.99),
  };
}

/** A response is so short that it arrives in one piece. */
class Connection {
  readonly #socket: Socket;
  #waiting: { resolve(response: Buffer): void; reject(error: Error): void } | undefined;

  constructor(port: number) {
    this.#socket = connect({ host: LOOPBACK, port, noDelay: true })
      .on('data', (response: Buffer) => this.#waiting?.resolve(response))
      .on('error', (error) => this.#waiting?.reject(error))
      .on('close', () => this.#waiting?.reject(new Error('an instance has closed a connection')));
  }

  send(request: string): Promise<Buffer> {
    return new Promise((resolve, reject) => {
      this.#waiting = { resolve, reject };
      this.#socket.write(request, (error) => error && reject(error));
    });
  }
}

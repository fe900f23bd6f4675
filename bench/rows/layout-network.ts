// Any number of sites in this process, each of which can reach all others: in memory, where
// questions are function calls, or on disk and connected by HTTP.
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo, Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { HttpCarrier, type SyncAnswer, type SyncCarrier } from 'coxswain/carriers';
import { FileVersionStore } from 'coxswain/file';
import type { SyncMedium } from './row-types.ts';
import { openMachine, type Site } from './sync-sites.ts';

export interface LayoutNetwork {
  readonly sites: readonly (Site & { readonly address: string })[];
  /** The length of all questions and answers: with HTTP as they were sent, headers included. */
  bytes(): number;
  close(): Promise<void>;
}

export function openNetwork(medium: SyncMedium, count: number): Promise<LayoutNetwork> {
  const names = Array.from({ length: count }, (_, at) => `s${at}`);
  return medium === 'memory' ? inMemory(names) : onDisk(names);
}

async function inMemory(names: readonly string[]): Promise<LayoutNetwork> {
  const answers = new Map<string, SyncAnswer>();
  let bytes = 0;
  const carrierOf = (name: string): SyncCarrier => ({
    supports: { maxMessageBytes: 8 * 1024 * 1024 },
    open: async (_site, answer) => void answers.set(name, answer),
    // Each way takes a turn of the event loop, so that messages can cross, as on a real network.
    ask: async (site, _address, question, { signal }) => {
      const answer = answers.get(site);
      if (answer === undefined) throw new Error(`${site} has not started`);
      bytes += question.length;
      await nextTurn();
      const reply = await answer(name, question, signal);
      bytes += reply.length;
      await nextTurn();
      return reply;
    },
    close: async () => undefined,
  });
  const open = async (name: string) => {
    return { name, address: name, carrier: carrierOf(name), ...(await openMachine(name)) };
  };
  const sites = await Promise.all(names.map(open));
  return { sites, bytes: () => bytes, close: async () => undefined };
}

async function onDisk(names: readonly string[]): Promise<LayoutNetwork> {
  const folder = mkdtempSync(join(tmpdir(), 'coxswain-layout-'));
  const sockets: Socket[] = [];
  const open = async (name: string) => {
    const store = await FileVersionStore.open(join(folder, name), { site: `${name}@1` });
    const secrets = names
      .filter((other) => other !== name)
      .map((other) => [other, `for-this-process-only-${[name, other].sort().join('-')}`]);
    const carrier = new HttpCarrier({ secrets: Object.fromEntries(secrets) });
    const server = createServer(carrier.handler).listen(0, '127.0.0.1');
    server.on('connection', (socket) => sockets.push(socket));
    await once(server, 'listening');
    const address = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    return { name, address, carrier, server, machine: store.machine, proposer: store };
  };
  const sites = await Promise.all(names.map(open));
  return {
    sites,
    bytes: () => sockets.reduce((sum, each) => sum + each.bytesRead + each.bytesWritten, 0),
    close: async () => {
      for (const { proposer, server } of sites) {
        server.closeAllConnections();
        server.close();
        await proposer.close();
      }
      rmSync(folder, { recursive: true, force: true });
    },
  };
}

// Two sites in this process: in memory, where questions are function calls, or on disk and
// connected by HTTP.
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo, Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { HttpCarrier, type SyncAnswer, type SyncCarrier } from 'coxswain/carriers';
import { FileVersionStore } from 'coxswain/file';
import { KvMachine } from 'coxswain/kv';
import type { SyncProposer } from 'coxswain/sync';

export interface Site {
  readonly name: string;
  readonly machine: KvMachine;
  readonly proposer: SyncProposer;
  readonly carrier: SyncCarrier;
}

export interface Sites {
  readonly source: Site;
  readonly target: Site;
  /** The address of the source. */
  readonly address: string;
  /** How often the target has asked. */
  questions(): number;
  /** The length of all questions and answers: with HTTP as they were sent, headers included. */
  bytes(): number;
  close(): Promise<void>;
}

const [SOURCE, TARGET] = ['eu', 'us'];
const SECRET = 'for-this-process-only';

export async function openInMemory(): Promise<Sites> {
  const traffic = { bytes: 0, questions: 0 };
  const [source, target] = [await openMachine(SOURCE), await openMachine(TARGET)];
  let answer: SyncAnswer | undefined;
  const ask: SyncCarrier['ask'] = async (_site, _address, question, { signal }) => {
    if (answer === undefined) throw new Error('the source has not started');
    const reply = await answer(TARGET, question, signal);
    traffic.questions++;
    traffic.bytes += question.length + reply.length;
    return reply;
  };
  const open: SyncCarrier['open'] = async (name, given) => {
    if (name === SOURCE) answer = given;
  };
  const supports = { maxMessageBytes: 8 * 1024 * 1024 };
  const carrier: SyncCarrier = { supports, open, ask, close: async () => undefined };
  return {
    source: { name: SOURCE, ...source, carrier },
    target: { name: TARGET, ...target, carrier },
    address: SOURCE,
    questions: () => traffic.questions,
    bytes: () => traffic.bytes,
    close: async () => undefined,
  };
}

/** Applies each command at once, as a cluster of one member does without a log. */
export async function openMachine(name: string): Promise<Pick<Site, 'machine' | 'proposer'>> {
  const machine = await KvMachine.create({ site: `${name}@1` });
  const random = () => 0;
  let index = 0;
  const proposer: SyncProposer = {
    propose: async (command) => {
      const { version: machineVersion } = machine;
      const context = { index: ++index, term: 1, timeMs: Date.now(), machineVersion, random };
      return { result: machine.apply(command, context), index, term: 1 };
    },
    read: async (query) => machine.query(query),
  };
  return { machine, proposer };
}

export async function openOnDisk(): Promise<Sites> {
  const folder = mkdtempSync(join(tmpdir(), 'coxswain-sync-'));
  const open = async (name: string, peer: string) => {
    const store = await FileVersionStore.open(join(folder, name), { site: `${name}@1` });
    const carrier = new HttpCarrier({ secrets: { [peer]: SECRET } });
    return { name, store, machine: store.machine, proposer: store, carrier };
  };
  const [source, target] = [await open(SOURCE, TARGET), await open(TARGET, SOURCE)];
  const sockets: Socket[] = [];
  let questions = 0;
  const server = createServer(source.carrier.handler);
  server.on('request', () => questions++);
  server.on('connection', (socket) => sockets.push(socket));
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  return {
    source,
    target,
    address: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    questions: () => questions,
    bytes: () => {
      return sockets.reduce(
        (sum, { bytesRead, bytesWritten }) => sum + bytesRead + bytesWritten,
        0,
      );
    },
    close: async () => {
      server.closeAllConnections();
      server.close();
      for (const { store } of [source, target]) await store.close();
      rmSync(folder, { recursive: true, force: true });
    },
  };
}

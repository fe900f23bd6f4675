// The most that replication could reach here: a fixed leader and two followers that only append,
// without terms, checks or recovery. A command is answered once two of the three files have it.
// A follower is started as ceiling.ts FILE, and the leader as ceiling.ts FILE PORT PORT.
import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import { COMMANDS, rawCommands } from '../rows/commands.ts';
import { LOOPBACK } from './addresses.ts';
import { Appender } from './appender.ts';
import { type LoadTaker, serveLoads } from './serve-loads.ts';

interface Batch {
  /** How many bytes the log has with this batch. */
  readonly end: number;
  readonly callers: readonly (() => void)[];
}

const COUNT_BYTES = 8;
const [file = '', ...ports] = process.argv.slice(2);

/** A follower tells the leader how many bytes it has made durable. */
async function follow(): Promise<LoadTaker> {
  const server = createServer({ noDelay: true }, (leader) => {
    const appender = new Appender(file, (bytes) => {
      const count = Buffer.alloc(COUNT_BYTES);
      count.writeDoubleLE(bytes);
      leader.write(count);
    });
    leader.on('data', (chunk: Buffer) => appender.append(chunk));
  });
  await once(server.listen(0, LOOPBACK), 'listening');
  const act = () => Promise.reject(new Error('a follower takes no commands'));
  return { act, port: (server.address() as AddressInfo).port };
}

async function lead(): Promise<LoadTaker> {
  const commands = rawCommands();
  const durable = [0, ...ports.map(() => 0)];
  const batches: Batch[] = [];
  let callers: (() => void)[] = [];
  let sent = 0;
  const confirm = (member: number, bytes: number) => {
    durable[member] = bytes;
    const [, committed = 0] = [...durable].sort((a, b) => b - a);
    while (batches[0] !== undefined && batches[0].end <= committed) {
      for (const answer of batches.shift()?.callers ?? []) answer();
    }
  };
  const followers = ports.map((port) =>
    connect({ host: LOOPBACK, port: Number(port), noDelay: true }),
  );
  await Promise.all(followers.map((follower) => once(follower, 'connect')));
  for (const [at, follower] of followers.entries()) {
    follower.on('readable', () => {
      let count: Buffer | null = follower.read(COUNT_BYTES);
      for (; count !== null; count = follower.read(COUNT_BYTES)) {
        confirm(at + 1, count.readDoubleLE());
      }
    });
  }
  const send = (batch: Uint8Array) => {
    sent += batch.length;
    batches.push({ end: sent, callers });
    callers = [];
    for (const follower of followers) follower.write(batch);
  };
  const appender = new Appender(file, (bytes) => confirm(0, bytes), send);
  let next = 0;
  return {
    act: () =>
      new Promise<void>((resolve) => {
        callers.push(resolve);
        appender.append(commands[next++ % COMMANDS] as Uint8Array);
      }),
  };
}

await serveLoads(ports.length === 0 ? follow() : lead());

// One member in its own process: on disk, over TCP, and with a port for clients. It ends when the
// process that started it is gone.
import { rmSync } from 'node:fs';
import { type Logger, RaftNode, type StateMachine } from '../../src/index.ts';
import { KvMachine } from '../../src/kv/index.ts';
import { TcpTransport } from '../../src/tcp/index.ts';
import { freePort } from '../sim/free-ports.ts';
import { ClientPort } from './client-port.ts';
import { serveHttp } from './http-port.ts';
import { consistencyOf, MEMBER_PORT, type Said, type Setup } from './messages.ts';
import { openStorage } from './open-storage.ts';
import { Registers } from './registers.ts';
import { Rerouted } from './rerouted.ts';

const setup: Setup = JSON.parse(process.argv[2] ?? '');

function say(said: Said): void {
  process.send?.(said, undefined, {}, () => undefined);
}

/** Nobody is left to look at the folder. */
function end(): never {
  rmSync(setup.root, { recursive: true, force: true });
  process.exit(1);
}

function stop(error: unknown): void {
  const { code = 'none', stack = '' } = error as Error & { readonly code?: string };
  console.error(new Date().toISOString(), error);
  process.send?.({ type: 'stopped', code, text: stack } satisfies Said, () => process.exit(1));
}

const log = (fields: object, message?: string) =>
  console.error(new Date().toISOString(), message, fields);
const logger: Logger = { debug: () => undefined, info: log, warn: log, error: log };

function reportLeasedReads(node: Pick<RaftNode<never, never>, 'metrics'>): void {
  let reported = 0;
  setInterval(() => {
    const { lease } = node.metrics().counters.readsAnswered;
    say({ type: 'leased', reads: lease - reported });
    reported = lease;
  }, 500);
}

async function open<C, R, Q, A>(
  stateMachine: StateMachine<C, R, Q, A>,
): Promise<RaftNode<C, R, Q, A>> {
  const { folder, host, id, routes, secret } = setup;
  const port = host === undefined ? await freePort() : MEMBER_PORT;
  const ids = [id, ...Object.keys(routes)].sort();
  const node = await RaftNode.open({
    cluster: 'chaos',
    id,
    address: id,
    logger,
    checkInvariants: true,
    bootstrap: ids.map((each) => ({ id: each, address: each })),
    stateMachine,
    storage: await openStorage(folder),
    transport: new Rerouted(
      new TcpTransport({ listen: `${host ?? '127.0.0.1'}:${port}`, logger, secret }),
      routes,
    ),
    heartbeatMs: 100,
    electionTimeoutMs: [500, 1000],
    requestTimeoutMs: 1500,
    // So often that a member that was down is sometimes brought up to date by a snapshot.
    snapshot: { everyEntries: 300, expansionFactor: 0, keepEntries: 50 },
    verifyEveryEntries: 200,
    minFreeBytes: 1 << 20,
    sessions: { idleMs: 60_000 },
    ...(setup.hasLeases && { lease: { readMs: 100 }, electionTimeoutMs: [1000, 1500] }),
  });
  if (setup.hasLeases) reportLeasedReads(node);
  node.on('role', ({ role, term }) => role === 'leader' && say({ type: 'leads', term }));
  node.on('divergence', (event) => say({ type: 'diverged', text: JSON.stringify(event) }));
  node.on('fault', stop);
  say({ type: 'listens', port });
  process.on('message', async () => {
    await node.close();
    process.exit(0);
  });
  return node;
}

/** Returns the port for clients. */
async function serve(): Promise<number> {
  const { canary, isHttp } = setup;
  if (isHttp) {
    // The judge reads every version that a round has written.
    const keys = await KvMachine.create({ keepVersions: 10_000 });
    return serveHttp(await open(keys), keys, setup, logger);
  }
  const node = await open(new Registers(canary === 'lost-write'));
  return new ClientPort(node, consistencyOf(setup)).listen();
}

process.on('disconnect', end);
if (!process.connected) end();
serve().then((clientPort) => say({ type: 'ready', clientPort }), stop);

// A member of a coxswain cluster that takes commands by HTTP. `POST /command` answers once the
// command is applied, and `POST /status` says whether this member leads.
import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { parseArgs } from 'node:util';
import { type RaftNode, rawCodec } from 'coxswain';
import { LOOPBACK } from '../processes/addresses.ts';
import { openMember } from '../processes/open-member.ts';
import { readStorageName } from '../processes/storages.ts';

type Node = RaftNode<Uint8Array, Uint8Array>;

const { positionals, values } = parseArgs({
  allowPositionals: true,
  options: {
    storage: { type: 'string', default: 'file' },
    heartbeat: { type: 'string', default: '100' },
    election: { type: 'string', default: '1000' },
    port: { type: 'string', default: '0' },
  },
});
const [folder = '', address = '', ...addresses] = positionals;
const electionMs = Number(values.election);
const command = new Uint8Array(100);

process.stdin.resume().once('close', () => process.exit());

const node: Node = await openMember({
  folder,
  address,
  addresses,
  codec: rawCodec,
  answer: new Uint8Array(8),
  storage: readStorageName(values.storage),
  timing: {
    heartbeatMs: Number(values.heartbeat),
    electionTimeoutMs: [electionMs, 2 * electionMs],
  },
});

async function answer({ url }: IncomingMessage, response: ServerResponse): Promise<void> {
  try {
    if (url === '/command') await node.propose(command);
    response.end(JSON.stringify({ leads: node.status().role === 'leader' }));
  } catch (error) {
    response.writeHead(503).end(String(error));
  }
}

const server = createServer((request, response) => void answer(request, response));
await once(server.listen(Number(values.port), LOOPBACK), 'listening');

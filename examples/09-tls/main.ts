// Members that know each other by their certificates: npm run example -- tls (needs openssl)
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { type Logger, MemoryStorage, RaftNode } from 'coxswain';
import { TcpTransport } from 'coxswain/tcp';
import { ConfigMachine } from '../01-memory-cluster/config-machine.ts';
import { Output, wantsColour } from '../01-memory-cluster/terminal/output.ts';
import { makeAuthority, makeCertificate, readCertificates } from './certificates.ts';

const out = new Output(process.stdout, wantsColour(process.stdout, process.env));
const members = ['a', 'b', 'c'].map((id, at) => ({ id, address: `127.0.0.1:${7411 + at}` }));
const folder = await mkdtemp(join(tmpdir(), 'coxswain-tls-'));
const refusals: string[] = [];

/** Only what was refused is of interest here. */
const logger: Logger = {
  debug: () => undefined,
  info: () => undefined,
  warn: (fields) => {
    if ('reason' in fields) refusals.push(String(fields.reason));
  },
  error: () => undefined,
};

const storages = new Map(members.map(({ id }) => [id, new MemoryStorage()]));

/** `holder`: whose certificate it has. */
function open(id: string, holder = id) {
  return RaftNode.open({
    cluster: 'tls',
    id,
    bootstrap: members,
    stateMachine: new ConfigMachine(),
    address: members.find((member) => member.id === id)?.address ?? '',
    storage: (holder === id ? storages.get(id) : undefined) ?? new MemoryStorage(),
    transport: new TcpTransport({ tls: () => readCertificates(folder, holder), logger }),
  });
}

try {
  out.title('TLS', 'Every member proves by a certificate that it is who it says.');
  await makeAuthority(folder);
  for (const id of ['a', 'b', 'c', 'guest']) await makeCertificate(folder, id);
  const [a, b, c] = await Promise.all([open('a'), open('b'), open('c')]);
  const set = (value: string) => a.propose({ type: 'set', key: 'greeting', value });
  await set('hello');
  out.proved('three members have committed a command');

  out.section('A guest', 'It has a certificate of the same authority, and says that it is c.');
  await c.close();
  refusals.length = 0;
  const guest = await open('c', 'guest');
  while (!refusals.some((reason) => reason.includes('does not name c'))) await setTimeout(10);
  out.proved(`it was not let in: ${refusals.find((reason) => reason.includes('name c'))}`);
  if (guest.status().admitted) throw new Error('the guest was let in after all');
  await guest.close();

  out.section('New certificates', 'Nobody is restarted for them: the next connection has them.');
  for (const { id } of members) await makeCertificate(folder, id);
  const { index } = await set('hello again');
  const back = await open('c');
  await back.waitFor({ applied: index });
  out.proved('c is back, and has everything');
  await Promise.all([a, b, back].map((node) => node.close()));
} finally {
  await rm(folder, { recursive: true, force: true });
}

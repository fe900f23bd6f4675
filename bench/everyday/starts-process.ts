// Commands of the CLI against a member in this process, and test clusters from start to end.
import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { defineMachine } from 'coxswain';
import { openCluster } from 'coxswain/cluster';
import { createTestCluster } from 'coxswain/testkit';
import { findAddresses } from '../processes/addresses.ts';
import { type CaseTimes, ERRORS_ONLY, readSettings, serveCases, timeCalls } from './serve-cases.ts';

const { checkout, folder } = readSettings();
const CLI = join(checkout, 'dist/cli/main.js');
const [EMPTY, METER] = [join(folder, 'empty.mjs'), join(folder, 'meter.cjs')];
const token = 'a-token-for-this-benchmark-only';

writeFileSync(EMPTY, '');
writeFileSync(
  METER,
  `process.on('exit', () => {
    const { system, user } = process.cpuUsage();
    require('node:fs').writeSync(2, '\\n' + (system + user) / 1000);
  });`,
);
const [http = '', address] = await findAddresses(2);
const member = await openCluster({
  data: join(folder, 'data'),
  members: `a=${address}`,
  http,
  token,
  logger: ERRORS_ONLY,
});
await member.ready();

/** The CPU time is that of the child. */
async function timeNode(...args: readonly string[]): Promise<CaseTimes> {
  const env = { COXSWAIN_URLS: `http://${http}`, COXSWAIN_TOKEN: token };
  const startMs = performance.now();
  const { stderr } = await promisify(execFile)(process.execPath, ['-r', METER, ...args], { env });
  return { ms: performance.now() - startMs, cpuMs: Number(stderr.split('\n').at(-1)) };
}

const tickets = defineMachine({
  // The build to compare with may be 0.8.0, which has other modes.
  strict: true,
  state: () => ({ last: 0 }),
  commands: { take: (state) => ++state.last },
});

async function useTickets(): Promise<void> {
  const cluster = await createTestCluster({ machines: { tickets } });
  await cluster.members[0]?.machines.tickets.take();
  await cluster.close();
}

await serveCases({
  'a bare Node.js': () => timeNode(EMPTY),
  'coxswain --help': () => timeNode(CLI, '--help'),
  'coxswain status': () => timeNode(CLI, 'status'),
  'coxswain set': () => timeNode(CLI, 'set', 'app/a', '1'),
  'coxswain get': () => timeNode(CLI, 'get', 'app/a'),
  'a test cluster, created and closed': () =>
    timeCalls(async () => (await createTestCluster()).close()),
  'the same with a machine and a command': () => timeCalls(useTickets),
});

// Runs a member until it is ready, or kills it at a given step. Each log line is a step, and so is
// each rename and each new directory.
import files from 'node:fs/promises';
import { syncBuiltinESMExports } from 'node:module';
import { openCluster } from '../../../src/cluster/index.ts';

const [options, fatalStep] = process.argv.slice(2).map((text) => JSON.parse(text));
let steps = 0;
const step = () => void (++steps === fatalStep && process.kill(process.pid, 'SIGKILL'));
for (const name of ['mkdir', 'rename']) {
  const call = files[name];
  files[name] = (...args) => call(...args).finally(step);
}
syncBuiltinESMExports();
const logger = { debug() {}, info: step, warn: step, error: step };
const cluster = await openCluster({ ...options, logger });
await cluster.ready({ timeoutMs: 60_000 });
await cluster.close();

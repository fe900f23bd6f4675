// A member from `openCluster` with default options, which serves clients:
// server.ts FOLDER ID MEMBERS HTTP-ADDRESS
import { openCluster } from 'coxswain/cluster';
import { serveMeasurements } from '../processes/serve-loads.ts';

const [data, id, members, http] = process.argv.slice(2);
const quiet = () => undefined;
const logger = { debug: quiet, info: quiet, warn: quiet, error: quiet };

async function open(): Promise<{ readonly isLeader: boolean }> {
  const cluster = await openCluster({ data, id, members, http, logger });
  await cluster.ready();
  return { isLeader: cluster.node?.status().role === 'leader' };
}

await serveMeasurements(open(), () => Promise.reject(new Error('a server takes no loads')));

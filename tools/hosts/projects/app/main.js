// A service, as it is written for a runtime without a framework.
import { openCluster } from 'coxswain/cluster';
import { startJobs } from './jobs.js';
import { Tickets } from './machines.js';
import { serve } from './serve.js';

const cluster = await openCluster({ machines: { tickets: Tickets } });
startJobs(cluster);
serve(() => cluster);

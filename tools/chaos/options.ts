// The options of npm run chaos.
import { parseArgs } from 'node:util';
import { UsageError, wholeNumber } from '../sim/command.ts';
import { deploymentFaults } from './deployment/faults.ts';
import { faults } from './faults.ts';
import { type Canary, canaries } from './messages.ts';
import { BURSTS } from './overload/bursts.ts';
import { sharedFaults } from './shared-site.ts';

export const usage = `npm run chaos -- OPTIONS
  --minutes N       how long, also a part of one (1)
  --seed S          draws the storms (the time of day), but does not repeat a run
  --members N       2 to 7 (3)
  --faults A,B      only these: ${Object.keys(faults).join(', ')}
  --http            the clients are those from coxswain/client, with keys and locks
  --namespaces      like --http, with each member in a network namespace (Linux, as root)
  --shared          like --http, but the calls go through three processes on each member's folder;
                    --members is 1 to 7 (1), and --faults are among these:
                    ${Object.keys(sharedFaults).join(', ')}
  --deployment      the example of a deployment behind nginx, with one round for each fault. It
                    needs a build, and takes only --seed and --faults, which are among these:
                    ${Object.keys(deploymentFaults).join(', ')}
  --overload        three members with a heap of 256 MiB and 1,024 files get each burst of a greedy
                    caller, beside a quiet one. It needs a build, openssl and prlimit, and takes
                    only --faults, which are among these:
                    ${BURSTS.join(', ')}
  --leases          the members have read leases, and all reads use them; not with --shared
  --canary NAME     plants a bug that must be found: ${canaries.join(', ')}`;

const options = {
  minutes: { type: 'string' },
  seed: { type: 'string' },
  members: { type: 'string' },
  faults: { type: 'string' },
  canary: { type: 'string' },
  http: { type: 'boolean' },
  namespaces: { type: 'boolean' },
  shared: { type: 'boolean' },
  deployment: { type: 'boolean' },
  overload: { type: 'boolean' },
  leases: { type: 'boolean' },
  help: { type: 'boolean' },
} as const;

const DEPLOYMENT_OPTIONS = ['deployment', 'faults', 'seed'];

export interface Options {
  readonly minutes: number;
  readonly seed: number;
  readonly members: number;
  readonly families: readonly string[];
  readonly canary: Canary | undefined;
  readonly isHttp: boolean;
  readonly hasNamespaces: boolean;
  readonly isShared: boolean;
  readonly isDeployment: boolean;
  readonly isOverload: boolean;
  readonly hasLeases: boolean;
}

/** Undefined when help was requested. */
export function readOptions(): Options | undefined {
  const { values } = parseArgs({ options });
  if (values.help === true) return undefined;
  const minutes = Number(values.minutes ?? 1);
  if (!(minutes > 0)) throw new UsageError(`--minutes is ${values.minutes}; accepted: above 0`);
  const isShared = values.shared === true;
  const members = wholeNumber('members', values.members) ?? (isShared ? 1 : 3);
  const isDeployment = values.deployment === true;
  const stray = Object.keys(values).find((name) => !DEPLOYMENT_OPTIONS.includes(name));
  if (isDeployment && stray) throw new UsageError(`--deployment excludes --${stray}`);
  const isOverload = values.overload === true;
  const other = Object.keys(values).find((name) => name !== 'overload' && name !== 'faults');
  if (isOverload && other) throw new UsageError(`--overload excludes --${other}`);
  const fewest = isShared ? 1 : 2;
  const table = isShared ? sharedFaults : isDeployment ? deploymentFaults : faults;
  const known = isOverload ? BURSTS : Object.keys(table);
  if (members < fewest || members > 7) {
    throw new UsageError(`--members is ${members}; accepted: ${fewest} to 7`);
  }
  const families = values.faults?.split(',') ?? known;
  const stranger = families.find((family) => !known.includes(family));
  if (stranger !== undefined) throw new UsageError(`there is no fault '${stranger}'`);
  const canary = canaries.find((name) => name === values.canary);
  if (values.canary !== undefined && canary === undefined) {
    throw new UsageError(`there is no canary '${values.canary}'`);
  }
  const hasNamespaces = values.namespaces === true;
  const isHttp = hasNamespaces || values.http === true;
  const hasLeases = values.leases === true;
  if (isShared && hasLeases) throw new UsageError('--shared excludes --leases');
  if (isShared && isHttp) throw new UsageError('--shared excludes --http and --namespaces');
  if (canary !== undefined && canary !== 'stale-read' && isHttp === (canary === 'lost-write')) {
    throw new UsageError(`the canary '${canary}' works only ${isHttp ? 'without' : 'with'} --http`);
  }
  const seed = wholeNumber('seed', values.seed) ?? Math.floor(Date.now() / 1000);
  return {
    minutes,
    seed,
    members,
    families,
    canary,
    isHttp,
    hasNamespaces,
    isShared,
    isDeployment,
    isOverload,
    hasLeases,
  };
}

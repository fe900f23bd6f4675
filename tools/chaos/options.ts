// The options of npm run chaos.
import { parseArgs } from 'node:util';
import { UsageError, wholeNumber } from '../sim/command.ts';
import { faults } from './faults.ts';
import { type Canary, canaries } from './messages.ts';

export const usage = `npm run chaos -- OPTIONS
  --minutes N       how long, also a part of one (1)
  --seed S          draws the storms (the time of day), but does not repeat a run
  --members N       2 to 7 (3)
  --faults A,B      only these: ${Object.keys(faults).join(', ')}
  --http            the clients are those from coxswain/client, with keys and locks
  --namespaces      like --http, with each member in a network namespace (Linux, as root)
  --canary NAME     plants a bug that must be found: ${canaries.join(', ')}`;

const options = {
  minutes: { type: 'string' },
  seed: { type: 'string' },
  members: { type: 'string' },
  faults: { type: 'string' },
  canary: { type: 'string' },
  http: { type: 'boolean' },
  namespaces: { type: 'boolean' },
  help: { type: 'boolean' },
} as const;

export interface Options {
  readonly minutes: number;
  readonly seed: number;
  readonly members: number;
  readonly families: readonly string[];
  readonly canary: Canary | undefined;
  readonly isHttp: boolean;
  readonly hasNamespaces: boolean;
}

/** Undefined when help was requested. */
export function readOptions(): Options | undefined {
  const { values } = parseArgs({ options });
  if (values.help === true) return undefined;
  const minutes = Number(values.minutes ?? 1);
  if (!(minutes > 0)) throw new UsageError(`--minutes is ${values.minutes}; accepted: above 0`);
  const members = wholeNumber('members', values.members) ?? 3;
  if (members < 2 || members > 7) throw new UsageError(`--members is ${members}; accepted: 2 to 7`);
  const families = values.faults?.split(',') ?? Object.keys(faults);
  const stranger = families.find((family) => !(family in faults));
  if (stranger !== undefined) throw new UsageError(`there is no fault '${stranger}'`);
  const canary = canaries.find((name) => name === values.canary);
  if (values.canary !== undefined && canary === undefined) {
    throw new UsageError(`there is no canary '${values.canary}'`);
  }
  const hasNamespaces = values.namespaces === true;
  const isHttp = hasNamespaces || values.http === true;
  if (canary !== undefined && canary !== 'stale-read' && isHttp === (canary === 'lost-write')) {
    throw new UsageError(`the canary '${canary}' works only ${isHttp ? 'without' : 'with'} --http`);
  }
  const seed = wholeNumber('seed', values.seed) ?? Math.floor(Date.now() / 1000);
  return { minutes, seed, members, families, canary, isHttp, hasNamespaces };
}

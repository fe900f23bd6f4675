// A member or the worker of a cluster whose transactional machine is migrated:
// migration-process.ts CONTAINER RELEASE OPTIONS-AS-JSON
import { setTimeout as sleep } from 'node:timers/promises';
import { defineMachine, LargeMap, partsOf } from 'coxswain';
import { openCluster } from 'coxswain/cluster';
import { serveMeasurements } from '../processes/serve-loads.ts';
import type { MigrationLoad, MigrationResult } from './migration.ts';

interface Account {
  readonly owner: string;
  readonly cents: number;
  readonly currency?: string;
}

const FILLED_AT_ONCE = 5000;
const PATIENT = { timeoutMs: 300_000 };
const POLL_MS = 5;
const [container, release, options = ''] = process.argv.slice(2);

const First = defineMachine({
  transactional: true,
  state: () => ({
    accounts: container === 'Map' ? new Map<string, Account>() : new LargeMap<Account>(),
  }),
  commands: {
    fill({ accounts }, [first, end]: readonly [number, number]) {
      for (let at = first; at < end; at++) {
        accounts.set(`account-${at}`, { owner: `owner ${at}`, cents: at });
      }
    },
    version: (_, __, { machineVersion }) => machineVersion,
  },
});
const Second = defineMachine({
  ...partsOf(First),
  previous: First,
  transactional: true,
  migrate({ accounts }) {
    for (const [id, account] of accounts) accounts.set(id, { ...account, currency: 'EUR' });
  },
});

const machines = { bank: (release === '1' ? First : Second) as typeof First };
const logger = { debug() {}, info() {}, warn: console.error, error: console.error };
const cluster = await openCluster({ ...(JSON.parse(options) as object), machines, logger });
const { bank } = cluster.machines;
const seen = { pauseMs: 0, keyMs: 0, isMigrated: false };

async function longest(name: 'pauseMs' | 'keyMs', call: () => Promise<unknown>): Promise<void> {
  while (!seen.isMigrated) {
    const startMs = performance.now();
    await call();
    seen[name] = Math.max(seen[name], performance.now() - startMs);
    await sleep(POLL_MS);
  }
}

const steps = {
  async fill({ rows }: MigrationLoad) {
    for (let first = 0; first < rows; first += FILLED_AT_ONCE) {
      await bank.fill([first, Math.min(rows, first + FILLED_AT_ONCE)], PATIENT);
    }
  },
  close: () => cluster.close(),
  term: () => undefined,
  watch: () =>
    Promise.all([
      longest('keyMs', () => cluster.keys('flags').set('beta', true, PATIENT)),
      longest('pauseMs', async () => {
        seen.isMigrated = (await bank.version(undefined, PATIENT)) === 2;
      }),
    ]),
};

await serveMeasurements(
  cluster.ready().then(() => ({})),
  async (load: MigrationLoad): Promise<MigrationResult> => {
    await steps[load.step](load);
    const { term = 0 } = cluster.node?.status() ?? {};
    const none = { perSecond: 0, p50Ms: 0, p99Ms: 0, maxMs: 0, answered: 0 };
    return { ...none, ...seen, term };
  },
);

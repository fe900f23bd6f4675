// A member from `openCluster` with default options, whose machine holds many accounts:
// large-state-member.ts FOLDER ADDRESS ALL ADDRESSES
import { monitorEventLoopDelay } from 'node:perf_hooks';
import { setTimeout as sleep } from 'node:timers/promises';
import { defineMachine, LargeMap } from 'coxswain';
import { openCluster } from 'coxswain/cluster';
import { serveMeasurements } from '../processes/serve-loads.ts';
import type { Container, LargeStateLoad, LargeStateResult } from './large-state.ts';

interface Account {
  readonly owner: string;
  cents: bigint;
  readonly opened: Date;
}

type Accounts = LargeMap<Account> | Map<string, Account> | Record<string, Account>;

const [POLL_MS, FILLED_AT_ONCE, PRIME] = [50, 2000, 611_953];
const PATIENT = { timeoutMs: 120_000 };

const Bank = defineMachine({
  state: (): { accounts: Accounts } => ({ accounts: {} }),
  commands: {
    fill(state, { container, first, end }: { container: Container; first: number; end: number }) {
      if (first === 0)
        state.accounts = { LargeMap: new LargeMap<Account>(), Map: new Map(), object: {} }[
          container
        ];
      const { accounts } = state;
      for (let at = first; at < end; at++) {
        const account = { owner: `owner ${at}`, cents: BigInt(at), opened: new Date(17e11 + at) };
        if (accounts instanceof LargeMap || accounts instanceof Map)
          accounts.set(`account-${at}`, account);
        else accounts[`account-${at}`] = account;
      }
    },
    pay({ accounts }, key: string) {
      if (accounts instanceof LargeMap) {
        const account = accounts.get(key) as Account;
        accounts.set(key, { ...account, cents: account.cents + 1n });
      } else ((accounts instanceof Map ? accounts.get(key) : accounts[key]) as Account).cents += 1n;
    },
  },
});

const [data = '', own = '', ...addresses] = process.argv.slice(2);
const cluster = await openCluster({
  data,
  id: `m${addresses.indexOf(own)}`,
  members: addresses.map((address, at) => ({ id: `m${at}`, address })),
  machines: { bank: Bank },
});
const { bank } = cluster.machines;
const delays = monitorEventLoopDelay({ resolution: 5 });
const seen = { startMs: 0, term: 0, answered: 0, maxMs: 0, isOver: false };
const emptyMb = process.memoryUsage.rss() / 2 ** 20;
let clients: Promise<void>[] = [];

async function settle() {
  while (cluster.node?.status().leader === undefined) {
    if (own === addresses[0]) cluster.node?.campaign();
    await sleep(POLL_MS);
  }
  await cluster.ready();
  return {};
}

async function client(objects: number, first: number): Promise<void> {
  for (let at = first; !seen.isOver; at += PRIME) {
    const startMs = performance.now();
    await bank.pay(`account-${at % objects}`, PATIENT);
    seen.maxMs = Math.max(seen.maxMs, performance.now() - startMs);
    seen.answered++;
  }
}

const steps = {
  async fill({ container, objects }: LargeStateLoad) {
    for (let first = 0; first < objects; first += FILLED_AT_ONCE) {
      await bank.fill(
        { container, first, end: Math.min(objects, first + FILLED_AT_ONCE) },
        PATIENT,
      );
    }
  },
  async begin({ clients: count, objects, settleMs }: LargeStateLoad) {
    await sleep(settleMs);
    const { role, term = 0 } = cluster.node?.status() ?? {};
    Object.assign(seen, { startMs: performance.now(), term });
    delays.enable();
    const length = role === 'leader' ? count : 0;
    clients = Array.from({ length }, (_, at) =>
      client(objects, Math.floor((at * objects) / count)),
    );
  },
  snapshot: () => cluster.node?.takeSnapshot(PATIENT),
  async end() {
    seen.isOver = true;
    await Promise.all(clients);
  },
};

await serveMeasurements(settle(), async (load: LargeStateLoad): Promise<LargeStateResult> => {
  await steps[load.step](load);
  const { answered, maxMs, startMs, term } = seen;
  const peakMb = process.resourceUsage().maxRSS / 1024;
  return {
    perSecond: (1000 * answered) / (performance.now() - startMs),
    p50Ms: 0,
    p99Ms: 0,
    maxMs,
    answered,
    blockMs: delays.max / 1e6,
    elections: (cluster.node?.status().term ?? 0) - term,
    peakMb,
    addedMb: peakMb - emptyMb,
  };
});

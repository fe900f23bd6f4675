// A member with default options, which takes the steps that its parent asks for. Its calls follow a
// schedule, whether or not earlier ones were answered, and each wait counts from the planned time.
import { performance } from 'node:perf_hooks';
import { setTimeout as sleep } from 'node:timers/promises';
import { openCluster } from 'coxswain/cluster';
import { type BankCalls, bankOf, CAN_EDIT } from './bank.ts';
import type { MemberSetting, MemberSteps } from './member-process.ts';

const PATIENT = { timeoutMs: 600_000 };
const [FILLED_AT_ONCE, PRIME, SATURATING_CALLERS] = [5000, 611_953, 64];

process.on('disconnect', () => process.exit());
const { container, rows, version, ...options }: MemberSetting = JSON.parse(process.argv[2] ?? '');
let hasGained = false;
const complain = (_: object, message: string) => void process.stderr.write(`${message}\n`);
const info = (_: object, message: string) => {
  hasGained ||= message.includes('has gained');
};
const logger = { debug() {}, info, warn: complain, error: complain };
const cluster = await openCluster({
  ...options,
  logger,
  machines: { bank: bankOf(container, version) },
});
const node = () => cluster.node as NonNullable<typeof cluster.node>;
const bank = cluster.machines.bank as unknown as BankCalls;
const keys = cluster.keys('flags');
const open = new Set<Promise<unknown>>();
const seen = { callMs: 0, keyMs: 0, deposits: 0 };
let load = { isOver: true };
let cpu = process.cpuUsage();
let account = 0;

async function deposit(): Promise<void> {
  account = (account + PRIME) % rows;
  await bank.deposit(account, PATIENT);
  seen.deposits++;
}

/** A call that fails ends the process, and so the bench. */
async function timed(kind: 'callMs' | 'keyMs', call: Promise<unknown>, sinceMs: number) {
  open.add(call);
  await call;
  seen[kind] = Math.max(seen[kind], performance.now() - sinceMs);
  open.delete(call);
}

async function offer(kind: 'callMs' | 'keyMs', perSecond: number, call: () => Promise<unknown>) {
  const own = load;
  for (let plannedMs = performance.now(); !own.isOver;) {
    void timed(kind, call(), plannedMs);
    plannedMs += 1000 / perSecond;
    if (plannedMs > performance.now()) await sleep(plannedMs - performance.now());
  }
}

const steps: MemberSteps = {
  ready: () => cluster.ready(),
  async fill() {
    let next = 0;
    async function filler() {
      while (next < rows) {
        const first = next;
        next = Math.min(rows, first + FILLED_AT_ONCE);
        await bank.fill([first, next], PATIENT);
      }
    }
    await Promise.all([filler(), filler()]);
  },
  async load() {
    load = { isOver: false };
    void offer('callMs', 30, deposit);
    void offer('callMs', 10, steps.summary);
    void offer('keyMs', 10, () => keys.set(options.id, account, PATIENT));
  },
  async saturate() {
    const own = load;
    async function caller() {
      while (!own.isOver) await timed('callMs', deposit(), performance.now());
    }
    for (let count = 0; count < SATURATING_CALLERS; count++) void caller();
  },
  async unload() {
    load.isOver = true;
    await Promise.all(open);
  },
  async take() {
    await Promise.all(open);
    const { system, user } = process.cpuUsage(cpu);
    const peakMb = process.resourceUsage().maxRSS / 1024;
    const taken = { ...seen, cpuSeconds: (system + user) / 1e6, peakMb };
    Object.assign(seen, { callMs: 0, keyMs: 0, deposits: 0 });
    cpu = process.cpuUsage();
    return taken;
  },
  async isBusy() {
    const before = performance.eventLoopUtilization();
    await sleep(700);
    return performance.eventLoopUtilization(before).utilization > 0.8;
  },
  status: async () => node().status(),
  summary: () => bank.summary(undefined, PATIENT),
  canEdit: async () => CAN_EDIT,
  hasGained: async () => hasGained,
  hasAddedIndex: () =>
    bank.firstOwner(undefined, PATIENT).then(
      () => true,
      (error) => (error.code === 'ERR_VERSION_UNSUPPORTED' ? false : Promise.reject(error)),
    ),
  snapshot: async () => void (await node().takeSnapshot(PATIENT)),
  async compare() {
    // The leader logs this entry by itself, but for a large state only once in a minute or so.
    const { leader, voters } = node().status();
    const check = { type: 'check-machines', voters, leader, digests: ['bank'] };
    return (await node().propose(check as never, PATIENT)).index;
  },
  close: () => cluster.close(),
};

process.on('message', async (step: keyof MemberSteps) => {
  process.send?.({ result: await steps[step]() });
});
process.send?.({});

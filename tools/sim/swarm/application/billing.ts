// A machine whose calls have idempotency keys, which all processes repeat. Each run of its command
// sets a timer for a date, and enqueues a message with a chosen ID, which a later call may cancel.
import type { Cluster, HandlerContext, OwnMachines } from '../../../../src/cluster/index.ts';
import type { CoxswainError } from '../../../../src/errors.ts';
import type { CommandOptions, GivenContext, MessageDone } from '../../../../src/index.ts';
import type { HostProcess } from '../world/host-process.ts';
import type { World } from '../world/world.ts';
import type { Bill, BillRequest } from './bills.ts';
import { defineVersions } from './shop.ts';

interface BillingCalls {
  bill(request: BillRequest, options: CommandOptions): Promise<string>;
  cancel(): Promise<void>;
  bills(): Promise<readonly Bill[]>;
}

type Bills = Map<string, Bill>;

/** Most runs outlast it, so that records also expire. */
export const RECORD_TTL_MS = 25_000;
/** All processes use the same key within this time. */
const KEY_MS = 2500;
const DATE_MS = 8000;
const POLL_MS = 3000;
const STUCK_MS = 150_000;

export function defineBilling({ build, loop }: HostProcess): OwnMachines[string] {
  const bill = (bills: Bills, request: BillRequest, context: GivenContext) => {
    const { timeMs, wallMs } = context;
    const id = `bill-${bills.size}-${timeMs}`;
    const times = { timeMs, trueMs: loop.now(), dateMs: wallMs + DATE_MS };
    bills.set(id, { ...request, id, ...times, closedMs: [], doneCount: 0, isCancelled: false });
    context.at(times.dateMs, 'close', id);
    context.enqueue('invoice', id, { id, key: `k${bills.size % 2}` });
    return id;
  };
  const cancel = (bills: Bills, _: unknown, context: GivenContext) => {
    const latest = [...bills.values()].at(-1);
    if (latest !== undefined && context.cancel(latest.id)) latest.isCancelled = true;
  };
  const close = (bills: Bills, id: string, { wallMs }: GivenContext) => {
    const found = bills.get(id) as Bill;
    found.closedMs = [...found.closedMs, wallMs];
  };
  const done = (bills: Bills, { input }: MessageDone<string>) =>
    void (bills.get(input) as Bill).doneCount++;
  const definition = {
    state: (): Bills => new Map(),
    commands: { bill, cancel },
    queries: { bills: (bills: Bills) => [...bills.values()] },
    timers: { close },
    outbox: { invoice: { done } },
    idempotencyTtlMs: RECORD_TTL_MS,
  };
  return defineVersions(definition, build, () => undefined);
}

/** Uses the present key or an earlier one, and now and then another input. */
export async function callBilling({ cluster, loop, world }: HostProcess): Promise<void> {
  const billing = billingOf(cluster as Cluster<OwnMachines>);
  if (loop.random() < 0.2) return billing.cancel();
  const startMs = world.now;
  const ageMs = loop.random() < 0.5 ? 0 : loop.random() * 1.5 * RECORD_TTL_MS;
  const key = `r${Math.floor((startMs - ageMs) / KEY_MS)}`;
  const request = { key, cents: loop.random() < 0.1 ? 2 : 1 };
  const answer = await billing.bill(request, { idempotencyKey: key }).catch((error) => {
    const { code } = error as CoxswainError;
    if (code === 'ERR_INVALID_INPUT' || code === 'ERR_RESULT_LOST') return code;
    throw error;
  });
  world.history.billing.answers.push({ ...request, startMs, endMs: world.now, answer });
}

/** Half of the first attempts fail, so that a cancellation often finds its message waiting. */
export function consumeInvoices({ cluster, loop, world }: HostProcess): void {
  const handle = (chosenId: string, { attempt, id }: HandlerContext) => {
    if (id !== chosenId) world.history.billing.wrongIds.push(id);
    if (attempt === 1 && loop.random() < 0.5) throw new Error('the printer is busy');
  };
  cluster?.consume('billing', 'invoice' as never, handle as never);
}

/** Waits for the pending messages and the near dates, and records the bills. */
export async function finishBilling(world: World): Promise<void> {
  for (const dueMs = world.now + STUCK_MS; world.now < dueMs; await world.wait(POLL_MS)) {
    const { process } = world.leader ?? {};
    if (process?.cluster === undefined) continue;
    const wallMs = process.loop.wallMs();
    const read = billingOf(process.cluster).bills();
    const bills = await Promise.race([read.catch(() => undefined), world.wait(POLL_MS)]);
    if (bills === undefined) continue;
    world.history.billing.final = { bills, wallMs };
    const isOpen = ({ closedMs, dateMs, doneCount, isCancelled }: Bill) =>
      (closedMs.length === 0 && dateMs <= wallMs + DATE_MS) || (doneCount === 0 && !isCancelled);
    if (!bills.some(isOpen)) return;
  }
}

function billingOf({ machines }: Cluster<OwnMachines>): BillingCalls {
  return Reflect.get(machines, 'billing') as never;
}

// Takes the wallet through the releases and faults of one plan, and judges what was observed.

import { isDeepStrictEqual } from 'node:util';
import type { ClusterMember } from '../../../../../src/cluster/member/cluster-member.ts';
import type { StoryReport } from '../../../story-command.ts';
import type { OpenProcess } from '../story-run.ts';
import { Callers } from './callers.ts';
import { Faults } from './faults.ts';
import { findingsIn } from './judge.ts';
import type { WalletPlan } from './plan.ts';
import type { WalletCalls } from './wallet.ts';
import { WalletRun } from './wallet-run.ts';
import { Wishers } from './wishers.ts';

/** How long the wallet is used in its first version, and at the end. */
const USE_MS = 400;
const PAUSE_MS = 200;
const QUIET_PAUSE_MS = 500;
const FAULTS_PER_BURST = 0.2;

/** It replaces `Date.now` meanwhile, so that the seed decides everything. */
export async function simulateWallet(plan: WalletPlan): Promise<StoryReport> {
  const run = new WalletRun(plan);
  const { now } = Date;
  Date.now = () => Math.floor(run.world.clock.wallMs());
  try {
    return await run.report(() => play(run));
  } finally {
    Date.now = now;
  }
}

async function play(run: WalletRun): Promise<void> {
  const { plan, world } = run;
  const callers = new Callers(run);
  const faults = new Faults(run);
  const wishers = plan.hasAdditions ? new Wishers(run) : undefined;
  run.onStart = (process) => callers.started(process);
  for (const host of world.everyone) {
    host.build = { ...host.build, edit: run.pick(plan.hasAdditions ? [0, 0, 0, 1] : [0, 1]) };
    host.start();
  }
  // With faults before the first election, a cluster may never begin.
  await run.until(
    'a leader exists',
    () => world.leader?.process?.backend?.member.proposer.isPrepared,
  );
  Object.assign(world.network, { drop: plan.loss, duplicate: plan.loss });
  let isReleasing = true;
  run.provoke = (id) => {
    const process = run.processOn(id);
    if (isReleasing && process !== undefined) callers.burst(process, true);
    if (process !== undefined) wishers?.burst(process);
  };
  const releasing = releaseAll(run, faults).finally(() => {
    isReleasing = false;
  });
  releasing.catch(() => undefined);
  while (isReleasing && run.alarms.length === 0) {
    const process = run.pick(run.running);
    if (process !== undefined) callers.burst(process);
    if (process !== undefined) wishers?.burst(process);
    await run.wait(faults.isQuiet ? QUIET_PAUSE_MS * run.random() : PAUSE_MS * run.random() ** 3);
    if (!faults.isQuiet && run.random() < FAULTS_PER_BURST) faults.strike();
    run.look();
  }
  if (run.alarms.length > 0) return;
  await releasing;
  await faults.finish();
  await callers.finish();
  await wishers?.alternate();
  run.provoke = () => undefined;
  await wishers?.judge();
  await settle(run, callers);
  await judge(run, callers);
}

async function releaseAll(run: WalletRun, faults: Faults): Promise<void> {
  await faults.awaitVersion(1);
  await run.wait(USE_MS);
  for (let version = 2; version <= run.plan.versions; version++) {
    await faults.release(version);
  }
  await run.wait(USE_MS);
}

/** Calls work again on every process, and all timers and messages come to their end. */
async function settle(run: WalletRun, callers: Callers): Promise<void> {
  await run.until('all members are ready', () =>
    run.world.everyone.every(({ isReady }) => isReady),
  );
  for (const process of run.running) callers.call(process, true);
  await callers.finish();
  const isIdle = async () => {
    const { backend, cluster } = run.world.leader?.process ?? {};
    const dead = cluster?.deadMessages('wallet');
    // A timer that has failed would fail at every retry.
    for await (const { id, name } of dead?.list() ?? []) if (name !== 'mail') await dead?.drop(id);
    await dead?.retryAll();
    const [stats] = backend?.member.stats() ?? [];
    const page = await backend?.data.get('wallet')?.messages({ limit: 1 }, undefined);
    return stats?.pendingTimers === 0 && page?.entries.length === 0;
  };
  const isSettled = async () => run.alarms.length > 0 || ((await isIdle()) && isIdle());
  await run.until('all timers and messages have ended', isSettled, 60_000, 100);
}

async function judge(run: WalletRun, callers: Callers): Promise<void> {
  const members = run.world.members.map(({ process }) => process as OpenProcess);
  const [mine, ...others] = await Promise.all(members.map(readEverything));
  if (mine === undefined) return;
  const { final, keys, patches } = mine;
  if (!others.every((other) => isDeepStrictEqual(other, mine))) run.alarm('the members diverge');
  if (!callers.keys.every((key) => keys.includes(key))) run.alarm('a confirmed key is lost');
  const [finding] = findingsIn(run.plan, callers, final, patches);
  if (finding !== undefined) run.alarm(finding);
  await compareDigests(run, members);
  run.look();
  run.count(`runs: ${run.plan.story}`);
  run.count('simulated seconds', Math.round(run.world.now / 1000));
  run.count('patches', patches.length);
  for (const { kind } of final.steps) run.count(`steps: ${kind}`);
  for (const { kind, outcome } of callers.observations) {
    run.count(`calls: ${outcome}`);
    if (outcome === 'confirmed') run.count(`confirmed: ${kind}`);
  }
}

/** A digest covers the timers and the outbox too, whose leases consumers go on renewing. */
async function compareDigests(run: WalletRun, members: readonly OpenProcess[]): Promise<void> {
  const areEqual = (read: (member: ClusterMember | undefined) => unknown) =>
    new Set(members.map(({ backend }) => read(backend?.member))).size === 1;
  const areLevel = () => areEqual((member) => member?.node?.status().applied);
  do await run.until('all members have applied the same entries', areLevel);
  while (!areLevel());
  if (!areEqual((member) => member?.machine.find('wallet')?.machine.digest?.())) {
    run.alarm('the digests of the members differ');
  }
}

async function readEverything({ backend, cluster }: OpenProcess) {
  const final = await (cluster.machines['wallet'] as unknown as WalletCalls).all();
  const listed = await backend?.data.get('wallet')?.patches({ limit: 1000 });
  const keys: string[] = [];
  for await (const { key } of cluster.keys('keys').list()) keys.push(key);
  return { final, keys, patches: [...(listed?.entries ?? [])].reverse() };
}

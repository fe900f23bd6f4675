// Members from `openCluster` in this process, with real folders and ports.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type Cluster, type ClusterOptions, type OwnMachines, openCluster } from 'coxswain/cluster';
import { ManualClock } from 'coxswain/testkit';
import { expect, onTestFinished } from 'vitest';
import { freePort } from '../tcp/members.ts';

export const PATIENTLY = { timeout: 30_000, interval: 10 };

/** Node options with which a busy host causes no stall warning. */
export const NO_STALLS = { stall: { storeMs: 600_000, applyMs: 600_000, loopMs: 600_000 } };

export function tempFolder(): string {
  const root = mkdtempSync(join(tmpdir(), 'coxswain-cluster-'));
  onTestFinished(() => rmSync(root, { recursive: true, force: true }));
  return root;
}

export const freeAddress = async () => `127.0.0.1:${await freePort()}`;

export function recordingLogger() {
  const lines: string[] = [];
  const write = (fields: { err?: unknown }, message: string) =>
    void lines.push(`${message} ${fields.err ?? JSON.stringify(fields)}`);
  return { lines, logger: { debug() {}, info() {}, warn: write, error: write } };
}

/** Opens a cluster that is closed after the test. A test of stalls passes `node.stall`. */
export async function open<M extends OwnMachines>(options: ClusterOptions<M>) {
  // A worker has no node, and the clock of a member in memory pauses with its process.
  const canStall = options.data !== undefined && options.data !== ':memory:';
  const patient = canStall ? { node: { ...NO_STALLS, ...options.node } } : {};
  const cluster = await openCluster({ logger: recordingLogger().logger, ...options, ...patient });
  onTestFinished(() => cluster.close());
  return cluster;
}

/** A list of members, and the options of each. */
export async function listOf(ids: string) {
  const root = tempFolder();
  const members = [];
  for (const id of ids) members.push({ id, address: await freeAddress() });
  return (id: string) => ({ id, members, data: join(root, id) });
}

/** Waits until all are ready, without waiting for an election timeout. */
export async function allReady(clusters: readonly Cluster<OwnMachines>[]): Promise<void> {
  let polls = 0;
  const hasLeader = () => {
    // A campaign ends the election before it. The pauses grow, so that a slow disk can keep up.
    const [{ node }] = clusters;
    if (node !== undefined && Number.isInteger(Math.sqrt(polls++))) node.campaign();
    return clusters.every(({ node }) => node?.status().leader !== undefined);
  };
  await expect.poll(hasLeader, { ...PATIENTLY, interval: 50 }).toBe(true);
  await Promise.all(clusters.map((cluster) => cluster.ready()));
}

/** A cluster in memory whose time passes only when the test says so. */
export async function onManualClock(epochMs?: number, options: ClusterOptions = {}) {
  const clock = new ManualClock(epochMs);
  const { lines, logger } = recordingLogger();
  const cluster = await openCluster({ data: ':memory:', clock, logger, ...options });
  const settled = <T>(promise: Promise<T>) => clock.run(promise);
  onTestFinished(() => settled(cluster.close()));
  await settled(cluster.ready());
  return { clock, cluster, lines, logger, settled };
}

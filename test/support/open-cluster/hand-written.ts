// Machines that are written by hand, for tests of `openCluster`.
import { text } from 'node:stream/consumers';
import { expect } from 'vitest';
import { z } from 'zod';
import { allReady, freeAddress, listOf, open, PATIENTLY, recordingLogger } from './members.ts';

export class Total {
  sum = 0;
  apply(amount: number): unknown {
    if (typeof amount !== 'number') throw new TypeError('the amount is no number');
    this.sum += amount;
    return this.sum;
  }
  query(): unknown {
    return this.sum;
  }
  snapshot() {
    return Buffer.from(String(this.sum));
  }
  async restore(chunks: AsyncIterable<Uint8Array>) {
    this.sum = Number(await text(chunks));
  }
}

/** A factory for a `Total` with more members. */
export const totalWith =
  (more = {}) =>
  () =>
    Object.assign(new Total(), more);

export const CheckedTotal = totalWith({ input: z.number() });

/** A member in memory does not open a port, so this one has a folder. */
export async function served(machines, more = {}) {
  const [http, optionsOf] = [await freeAddress(), await listOf('a')];
  const options = { ...optionsOf('a'), http, machines, ...more };
  const member = await open(options);
  await member.ready();
  return { member, options, url: `http://${http}` };
}

/** Three members, which can be restarted with other machines. */
export async function threeMembers(machines, more = {}) {
  const optionsOf = await listOf('abc');
  const { lines, logger } = recordingLogger();
  const node = { heartbeatMs: 20, electionTimeoutMs: [200, 400], ...more };
  const members = {};
  const start = async (id: string, own) => {
    await members[id]?.close();
    members[id] = await open({ ...optionsOf(id), node, logger, machines: own });
  };
  const restart = async (id: string, own) => {
    await start(id, own);
    await members[id].ready();
  };
  await Promise.all([...'abc'].map((id) => start(id, machines)));
  await allReady(Object.values(members));
  const logged = (pattern: RegExp) =>
    expect.poll(() => lines, PATIENTLY).toContainEqual(expect.stringMatching(pattern));
  return { members, restart, lines, logged };
}

// Machines that are written by hand, on three members: rolling releases, digests and failover.
import { expect, test } from 'vitest';
import { Bank } from '../support/open-cluster/bank.ts';
import { threeMembers, totalWith } from '../support/open-cluster/hand-written.ts';
import { NO_STALLS, PATIENTLY } from '../support/open-cluster/members.ts';

const LONG_MS = 90_000;
const COMPARED = { verifyEveryEntries: 5 };

function digest() {
  return String(this.sum);
}

const totalsOf = (members) =>
  Promise.all(Object.values(members).map(({ machines }) => machines.total.read()));

test(
  'a machine is added and upgraded one member at a time, while commands go on',
  async () => {
    const { lines, members, restart } = await threeMembers({}, COMPARED);
    const first = { total: totalWith() };
    await restart('a', first);
    await expect(members.a.machines.total.propose(1, { timeoutMs: 300 })).rejects.toThrow(
      /waits for b, c/,
    );
    for (const id of 'bc') await restart(id, first);
    const digested = { total: totalWith({ digest }) };
    const doubling = {
      total: totalWith({
        version: 2,
        apply(amount, { machineVersion }) {
          this.sum += amount * machineVersion;
          return machineVersion;
        },
        digest() {
          return `sum ${this.sum}`;
        },
      }),
    };
    let sent = 0;
    const add = async () => {
      for (let count = 0; count < 20; count++, sent++) await members.b.machines.total.propose(1);
    };
    for (const [id, machines] of [
      ...[...'abc'].map((id) => [id, digested]),
      ['a', doubling],
      ['b', doubling],
    ]) {
      await restart(id, machines);
      await add();
    }
    expect(await totalsOf(members)).toEqual([sent, sent, sent]);
    await restart('c', doubling);
    await expect
      .poll(async () => (await members.a.machines.total.propose(0)).result, PATIENTLY)
      .toBe(2);
    await add();
    expect(await totalsOf(members)).toEqual(Array(3).fill(sent + 20));
    expect(lines.filter((line) => /differs/.test(line))).toEqual([]);
  },
  LONG_MS,
);

test(
  'a member whose machine differs is found by its digest, and repaired',
  async () => {
    const instances = [];
    const total = () => instances[instances.push(totalWith({ digest })()) - 1];
    const { logged, members } = await threeMembers({ total }, COMPARED);
    await members.a.machines.total.propose(1);
    await totalsOf(members);
    instances[1].sum = 100;
    const isRepaired = async () => {
      await members.a.machines.total.propose(0).catch(() => undefined);
      return instances.map(({ sum }) => sum);
    };
    await expect.poll(isRepaired, PATIENTLY).toEqual([1, 1, 1]);
    await logged(/has diverged: it differs from those of a majority/);
  },
  LONG_MS,
);

test(
  'a name that members have as different kinds does not come into force',
  async () => {
    const { members, restart } = await threeMembers({});
    for (const id of 'ab') await restart(id, { total: totalWith() });
    await restart('c', { total: Bank });
    await expect(members.a.machines.total.propose(1)).rejects.toThrow(/waits for c\b/);
    await members.c.keys('n').set('k', 1);
  },
  LONG_MS,
);

test(
  'each command is applied once while the leadership moves',
  async () => {
    // A stall would start another transfer. The longest election timeout limits each transfer.
    const timing = { ...NO_STALLS, electionTimeoutMs: [1000, 20_000] };
    const { members } = await threeMembers({ total: totalWith() }, timing);
    let [sent, isOn] = [0, true];
    const writers = Object.values(members).map(async ({ machines }) => {
      for (; isOn; sent++) await machines.total.propose(1);
    });
    for (let count = 0; count < 6; count++) {
      const [before, leader] = [
        sent,
        Object.values(members).find(({ node }) => node.status().role === 'leader'),
      ];
      await leader.node.transferLeadership();
      await expect.poll(() => sent, PATIENTLY).toBeGreaterThan(before + 30);
    }
    isOn = false;
    await Promise.all(writers);
    expect(members.a.node.status().term).toBeGreaterThan(6);
    expect(await totalsOf(members)).toEqual([sent, sent, sent]);
  },
  LONG_MS,
);

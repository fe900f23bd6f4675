import { createReadStream } from 'node:fs';
import { join } from 'node:path';
import { defineMachine, LargeMap, type SnapshotMeta } from 'coxswain';
import { expect, test } from 'vitest';
import {
  allReady,
  listOf,
  onManualClock,
  open,
  PATIENTLY,
  recordingLogger,
} from '../support/open-cluster/members.ts';

const notesOf = (member: string) =>
  defineMachine({
    state: () => new LargeMap<string>(),
    commands: {
      fill(notes) {
        for (let at = 0; at < 1000; at++) notes.set(`${at}`, 'x'.repeat(1000));
        if (member === 'c') notes.delete('7');
      },
      add: (notes) => notes.set(`later ${notes.size}`, '').size,
    },
    queries: { size: (notes) => notes.size },
  });

test('a member whose LargeMap differs is repaired while commands go on', async () => {
  const [optionsOf, { lines, logger }] = [await listOf('abc'), recordingLogger()];
  const clusters = await Promise.all(
    [...'abc'].map((id) => open({ ...optionsOf(id), logger, machines: { notes: notesOf(id) } })),
  );
  await allReady(clusters);
  const [sound, , repaired] = clusters.map(({ machines }) => machines.notes);
  await sound.fill();
  const isRepaired = async () => {
    await sound.add();
    return lines.some((line) => line.includes('has taken the state of'));
  };
  await expect.poll(isRepaired, PATIENTLY).toBe(true);
  expect(await repaired.size()).toBe(await sound.size());
  const lost = notesOf('c').create();
  const file = join(optionsOf('c').data, 'lost', 'notes.first');
  await lost.restore(createReadStream(file), {} as SnapshotMeta);
  expect([lost.state.has('7'), lost.state.has('8')]).toEqual([false, true]);
});

test('a member warns once about a plain object with very many keys', async () => {
  const Users = defineMachine({
    state: () => ({ users: {} as Record<number, number> }),
    commands: {
      fill({ users }) {
        for (let at = 0; at <= 100_000; at++) users[at] = at;
      },
    },
  });
  const { clock, cluster, lines, settled } = await onManualClock(0, { machines: { all: Users } });
  for (const _ of [1, 2]) {
    await settled(cluster.machines.all.fill());
    await settled(cluster.node.takeSnapshot());
    await clock.advance(1000);
  }
  expect(lines).toEqual([expect.stringMatching(/^state.users in the machine 'all' .*LargeMap/)]);
});

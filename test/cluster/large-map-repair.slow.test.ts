import { createReadStream } from 'node:fs';
import { join } from 'node:path';
import { defineMachine, LargeMap, type SnapshotMeta } from 'coxswain';
import { expect, test } from 'vitest';
import { damageable } from '../support/cluster/damageable.ts';
import {
  allReady,
  listOf,
  open,
  PATIENTLY,
  recordingLogger,
} from '../support/open-cluster/members.ts';

const Notes = defineMachine({
  state: () => new LargeMap<string>(),
  commands: {
    fill(notes) {
      for (let at = 0; at < 900; at++) notes.set(`${at}`, 'x'.repeat(1000));
    },
    add: (notes) => notes.set(`later ${notes.size}`, '').size,
  },
  queries: { size: (notes) => notes.size },
});

test('a member whose LargeMap differs is repaired while commands go on', async () => {
  const [optionsOf, { lines, logger }] = [await listOf('abc'), recordingLogger()];
  const damaged = damageable(Notes);
  const clusters = await Promise.all(
    [...'abc'].map((id) =>
      open({ ...optionsOf(id), logger, machines: { notes: id === 'c' ? damaged.machine : Notes } }),
    ),
  );
  await allReady(clusters);
  const [sound, , repaired] = clusters.map(({ machines }) => machines.notes);
  await repaired.fill();
  await repaired.size();
  damaged.state().delete('7');
  const isRepaired = async () => {
    await sound.add();
    return lines.some((line) => line.includes('has taken the state of'));
  };
  await expect.poll(isRepaired, PATIENTLY).toBe(true);
  expect(await repaired.size()).toBe(await sound.size());
  const lost = Notes.create();
  const file = join(optionsOf('c').data, 'lost', 'notes.first');
  await lost.restore(createReadStream(file), {} as SnapshotMeta);
  expect([lost.state.has('7'), lost.state.has('8')]).toEqual([false, true]);
});

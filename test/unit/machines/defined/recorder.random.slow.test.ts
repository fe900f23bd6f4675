// Random programs in turns: redo the pending recordings, record new programs, and drop everything.
import assert from 'node:assert/strict';
import { expect, test } from 'vitest';
import {
  applyRows,
  checkRows,
  PendingState,
  RowError,
  readOnly,
} from '../../../../src/machines/recorder/index.ts';
import { MachineSnapshots } from '../../../../src/machines/state/machine-snapshot.ts';
import type { Untyped } from '../../../support/defined/bank.ts';
import {
  breaksARule,
  contentsOf,
  duplicate,
  hex,
  marksOf,
  programOf,
  randomOf,
} from '../../../support/defined/row-programs.ts';
import { howMany } from '../../../support/how-many.ts';
import { TEST_SEED } from '../../../support/seed.ts';

function attempt(run) {
  try {
    return { value: run() };
  } catch (error) {
    return { error };
  }
}

/** Takes the next part of an incremental snapshot. It borrows its pages until it is read. */
function partOf(snapshots, state) {
  const contents = { state, version: 1, timers: {}, messages: {}, patches: {}, records: {} };
  const steps = snapshots.capture(contents, 'changes');
  let step = steps.next();
  while (!step.done) step = steps.next();
  return () => Buffer.concat(Array.from(step.value.chunks, (chunk: Buffer) => Buffer.from(chunk)));
}

/** Runs a program plainly on a copy of `before`, and recorded. */
function compare(state, before, program) {
  const after = duplicate(before);
  const plain = attempt(() => program(after));
  let seen: unknown;
  const run = (draft) => {
    seen = program(draft);
  };
  const { error, value: recording } = attempt(() =>
    state.record(run, () => 2 ** 20, undefined, { keepsNaN: true }),
  );
  if (plain.error) {
    assert.deepEqual([plain.error.message, error?.message], ['planned', 'planned']);
    return { outcome: 'threw' };
  }
  if (breaksARule(after)) {
    assert.ok(error instanceof RowError, `not refused: ${error?.stack}`);
    return { outcome: 'refused' };
  }
  assert.ifError(error);
  assert.equal(hex(seen), hex(plain.value), 'the program has seen something else');
  if (recording === undefined) assert.equal(contentsOf(after), contentsOf(before));
  return { outcome: 'kept', after, recording };
}

function runTurns(seed, counts) {
  const random = randomOf(seed);
  const members = [{}, {}];
  const [leader, follower] = members;
  const snapshots = members.map(() => new MachineSnapshots());
  const pending: Untyped[] = [];
  let parts: Untyped;
  for (let turn = 0, round = 0; turn < 20; turn++) {
    const state = new PendingState(leader);
    for (const { recording } of pending) state.redo(recording);
    counts.redone += pending.length;
    for (let left = 1 + random(3); left > 0; left--, round++) {
      const program = programOf(random(2 ** 31), 1 + random(round === 0 ? 2 : 14), round > 0);
      const run = compare(state, pending.at(-1)?.after ?? follower, program);
      if (run.recording !== undefined) pending.push(run);
      counts[run.outcome]++;
    }
    state.drop();
    const contents = contentsOf(follower);
    if (random(4) === 0) {
      const program = programOf(random(2 ** 31), 5, false);
      const { error } = attempt(() => readOnly(leader, program));
      if (error !== undefined) assert.match(error.message, /^a query cannot change/);
    }
    assert.equal(contentsOf(leader), contents, 'the turn has changed the state');
    assert.equal(marksOf(leader), marksOf(follower), 'the turn has left marks');
    for (const { after, recording } of pending.splice(0, random(5))) {
      applyRows(leader, random(2) ? recording.bytes : recording.changes);
      applyRows(follower, recording.bytes);
      assert.equal(contentsOf(follower), contentsOf(after), 'the follower differs');
    }
    // A new leader has overwritten the entries.
    if (random(8) === 0) pending.length = 0;
    if (random(3) > 0) continue;
    if (parts !== undefined) assert.ok(parts[0]().equals(parts[1]()), 'the parts differ');
    parts = members.map((member, at) => partOf(snapshots[at], member));
    counts.parts++;
  }
  assert.equal(contentsOf(leader), contentsOf(follower));
  for (const _ of checkRows(leader));
}

test('a recorded run equals a plain run, and a turn leaves no trace', () => {
  const counts = { kept: 0, threw: 0, refused: 0, redone: 0, parts: 0 };
  const seeds = howMany(40, 500);
  for (let seed = TEST_SEED; seed < TEST_SEED + seeds; seed++) {
    const { error } = attempt(() => runTurns(seed, counts));
    if (error !== undefined) throw new Error(`seed ${seed}: ${error.message}`, { cause: error });
  }
  expect(Math.min(...Object.values(counts))).toBeGreaterThan(seeds / 2);
});

// Under random commands, a chain of incremental snapshots restores the same state as a whole one.
import { Random } from 'coxswain/testkit';
import { expect, test } from 'vitest';
import { MsgpackWriter } from '../../../src/encoding/msgpack/index.ts';
import { bytesOf, LATEST, observe, restoreChain } from '../../support/kv/chains.ts';
import { TestMachine } from '../../support/kv/machine.ts';
import { RandomCommands } from '../../support/kv/random-commands.ts';

function nextCommand(draw: Random, commands: RandomCommands, step: number) {
  if (draw.chance(0.03)) {
    const lock = `lock ${draw.integer(0, 1)}`;
    return { type: 'acquire', lock, claim: `claim ${step}`, ttlMs: draw.pick([20, 200]) };
  }
  if (draw.chance(0.01)) return { type: 'evict', lock: 'lock 0' };
  if (draw.chance(0.02)) {
    const bytes = new MsgpackWriter().write({ type: 'write', writes: [] }).subarray(0, 2);
    return { type: 'chunk', id: `${step % 2}`, offset: draw.pick([0, 2]), length: 4, bytes };
  }
  if (draw.chance(0.01)) {
    return { type: 'configure', settings: { keepRevisions: draw.pick([1, 10, 100]) } };
  }
  return commands.next();
}

const seeds = Array.from({ length: 6 }, (_, seed) => seed);

test.each(seeds)('a chain restores the same state as a whole snapshot: seed %i', async (seed) => {
  const draw = new Random(seed, 'chains');
  const keepRevisions = draw.pick([5, 30, 100]);
  const settings = { site: 'eu@1', keepRevisions, keepVersions: 3, keepBytes: 300_000 };
  // A whole snapshot ends a chain, so those come from a twin.
  const [writer, twin] = [await TestMachine.create(settings), await TestMachine.create(settings)];
  const commands = await RandomCommands.create(draw, writer);
  let restored: TestMachine[] = [];
  let chain: Uint8Array[] = [];
  let unread: { source: Iterable<Uint8Array>; isChanges: boolean; whole: TestMachine } | undefined;
  let missed: ((site: TestMachine) => unknown)[] = [];
  let incremental = 0;
  for (let step = 1; step <= 800; step++) {
    const command = nextCommand(draw, commands, step);
    const run = (site: TestMachine) => {
      Object.assign(site, { timeMs: 1_000_000 + step, term: 1 + (step >> 8) });
      const result = site.apply(structuredClone(command));
      if (step % 10 === 0) site.tick();
      return result;
    };
    const result = run(writer);
    run(twin);
    missed.push(run);
    if (result.ok && result.lease !== undefined) commands.noteLease(result.lease);
    if (!draw.chance(0.07)) continue;
    // The last part is read only now, after later commands have changed the machine.
    if (unread !== undefined) {
      chain = [...(unread.isChanges ? chain : []), bytesOf(unread.source)];
      restored = [unread.whole, await unread.whole.copy(settings, 1e9)];
      await restoreChain(restored[1], chain);
      expect(observe(restored[1]), `step ${step}`).toEqual(observe(restored[0]));
      for (const again of missed) expect(again(restored[1])).toEqual(again(restored[0]));
      expect(restored[1].machine.digest(), `after step ${step}`).toBe(writer.machine.digest());
    }
    const changes = chain.length < 8 ? writer.machine.changesSince(LATEST) : undefined;
    const isChanges = changes !== undefined;
    const source = changes ?? writer.machine.snapshot();
    unread = { source, isChanges, whole: await twin.copy(settings, 1e9) };
    missed = [];
    if (isChanges) incremental++;
  }
  expect(incremental).toBeGreaterThan(10);
});

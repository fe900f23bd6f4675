// The option `verifyContinuously`: differences are found in seconds, at a bounded cost.
import { type ApplyContext, createMemoryCluster, defineMachine } from 'coxswain';
import { afterEach, describe, expect, test } from 'vitest';
import { OutcomeLog } from '../../src/node/machine/outcome-log.ts';
import { Checked, Diverging } from '../support/cluster/diverging.ts';
import { Recorder } from '../support/cluster/recorder.ts';
import { recordingLogger } from '../support/open-cluster/members.ts';

const OFF = { verifyEveryEntries: 10_000, heartbeatMs: 70 };
const ON = { ...OFF, verifyContinuously: true };
const DIGEST_MS = 140;

let world = new Diverging('abc');

afterEach(() => world.close());

const repairs = (id: string) => world.events(id).map(({ repaired }) => repaired);

async function begin(options: object = ON, make?: () => Checked): Promise<void> {
  world = new Diverging('abc');
  await world.startAll(options, make);
  await world.propose(3, 1000);
}

/** Its digest takes so long that the next one is due after three seconds. */
class Large extends Checked {
  digests = 0;
  /** Is added to each result, and leaves the state alone. */
  noise = 0;

  override apply(command: string, context: ApplyContext): number {
    return (super.apply(command, context) as number) + this.noise;
  }

  override async digest(): Promise<string> {
    this.digests++;
    await new Promise<void>((resolve) => world.clock.after(DIGEST_MS, resolve));
    return super.digest();
  }
}

const large = (id: string) => world.machine(id) as Large;

/** Ends just after a digest, when the pause before the next one begins. */
async function beginLarge(): Promise<readonly string[]> {
  const { lines, logger } = recordingLogger();
  await begin({ ...ON, logger }, () => new Large());
  await world.clock.advance(7000);
  await world.propose(1, DIGEST_MS + 50);
  return lines;
}

describe('verifyContinuously', () => {
  test('finds and repairs a difference within two seconds of one command', async () => {
    await begin();
    world.machine('c').flip();
    await world.propose(1, 2000);
    expect(repairs('c')).toEqual([false, true]);
    expect(world.machine('c').isFlipped).toBe(false);
    expect(world.faults).toEqual([]);
  });

  test('is off by default', async () => {
    await begin(OFF);
    world.machine('c').flip();
    await world.propose(1, 2000);
    expect(repairs('c')).toEqual([]);
  });

  test('logs nothing in an idle cluster', async () => {
    await begin();
    const { last } = world.leader().status();
    await world.clock.advance(5000);
    expect(world.leader().status().last).toBe(last);
  });

  test.each(['log', 'snapshot'])('finds a member that starts wrongly from its %s', async (from) => {
    class Edited extends Checked {
      override apply(command: string, context: ApplyContext) {
        return super.apply(`${command}!`, context);
      }

      override async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
        await super.restore(chunks);
        if (repairs('c').length === 0) this.flip();
      }
    }
    await begin();
    if (from === 'snapshot') await world.value(world.node('c').takeSnapshot());
    await world.stop('c');
    await world.start('c', ON, () => new Edited());
    await world.clock.advance(2000);
    expect(repairs('c')).toEqual([false, true]);
    expect(world.machine('c').query()).toEqual(['0', '1', '2']);
  });

  test('compares the members after an election, without a command', async () => {
    await begin();
    world.machine('c').flip();
    await world.value(world.leader().transferLeadership('b'));
    await world.clock.advance(2000);
    expect(repairs('c')).toEqual([false, true]);
  });

  test('finds a member that runs without the option', async () => {
    await begin();
    await world.stop('c');
    await world.start('c', OFF);
    await world.clock.advance(500);
    world.machine('c').flip();
    await world.propose(1, 2000);
    expect(repairs('c')).toEqual([false, true]);
  });

  test('is refused for a state machine without a digest', async () => {
    const opening = createMemoryCluster({ stateMachine: () => new Recorder(), ...ON });
    await expect(opening).rejects.toThrow(/verifyContinuously.*no digest/);
  });
});

describe('verifyContinuously with a large state', () => {
  test.each(['a command', 'a session'])('cuts the pause short if %s differs', async (kind) => {
    const lines = await beginLarge();
    world.machine('c').flip();
    const node = world.leader();
    const proposer = kind === 'a session' ? await world.value(node.openSession()) : node;
    await world.value(proposer.propose('x'));
    await world.clock.advance(1500);
    expect(repairs('c')).toContain(false);
    expect(lines.filter((line) => line.includes('other results on c'))).toHaveLength(1);
  });

  test('keeps the pause while results are equal', async () => {
    const lines = await beginLarge();
    const { digests } = large('a');
    await world.propose(1, 2000);
    expect(large('a').digests).toBe(digests);
    await world.clock.advance(1000);
    expect(large('a').digests).toBe(digests + 1);
    expect(lines).toEqual([]);
  });

  test('warns once about random results, repairs nothing, and keeps to 5 %', async () => {
    const lines = await beginLarge();
    const { digests } = large('a');
    const startMs = world.clock.now();
    large('c').noise = 7;
    for (let round = 0; round < 30; round++) await world.propose(1, 400);
    // The first of them was brought forward.
    const spentMs = (large('a').digests - digests - 1) * DIGEST_MS;
    expect(spentMs).toBeGreaterThan(0);
    expect(spentMs).toBeLessThanOrEqual(0.05 * (world.clock.now() - startMs));
    expect(lines).toEqual([expect.stringContaining('other results on c')]);
    expect(repairs('c')).toEqual([]);
  });
});

describe('the hash of a result', () => {
  function hashOf(result: unknown): number | undefined {
    const log = new OutcomeLog();
    log.add({ index: 1, timeMs: 0 }, result);
    return log.windows[0]?.hash;
  }

  test('tells apart values of every kind', () => {
    const plain = [undefined, null, 0, 0.5, 1, 1n, '1', true, [1, 2], [2, 1], { a: 1 }, { a: 2 }];
    const others = [1, 2].flatMap((n) => [new Map([['k', n]]), new Date(n + 9), Buffer.of(n)]);
    const all = [...plain, ...others, new TypeError('x'), new RangeError('x')];
    expect(new Set(all.map(hashOf)).size).toBe(all.length);
  });

  test('omits the messages of errors, also those from a defined machine', () => {
    const fail = (_: object, error: { code: string; message: string }) => {
      throw Object.assign(new Error(), error);
    };
    const machine = defineMachine({ state: () => ({}), commands: { fail } }).create();
    const context = { machineVersion: 1 } as ApplyContext;
    const thrown = (code: string, message: string) =>
      hashOf(machine.apply(['fail', 1, { code, message }], context));
    expect(thrown('A', 'one')).toBe(thrown('A', 'two'));
    expect(thrown('A', 'one')).not.toBe(thrown('B', 'one'));
    expect(hashOf({ error: new Error('one') })).toBe(hashOf({ error: new Error('two') }));
  });

  test('reads only the beginning of a long result', () => {
    const long = (last: number) => [...Array.from({ length: 100 }, () => 0), last];
    expect(hashOf(long(1))).toBe(hashOf(long(2)));
  });
});

// The testkit takes a defined machine as it is, and finds its mistakes.
import { defineMachine, replayMachine } from 'coxswain';
import { simulate, stateMachineSuite } from 'coxswain/testkit';
import { describe, expect, test } from 'vitest';
import { Bank, type Untyped } from '../../../support/defined/bank.ts';

const pay = (cents: bigint) => Bank.call('pay', { to: 'shop', cents });
const withCommand = (run: (log: Untyped[], input: Untyped, context: Untyped) => unknown) =>
  defineMachine({ state: (): Untyped[] => [], commands: { run } });

async function failuresOf(Machine): Promise<string> {
  const commands = [1, 2, 3].map((n) => Machine.call('run', { n }));
  const runs = stateMachineSuite(() => replayMachine(Machine), { commands }).map(({ run }) =>
    run(),
  );
  return (await Promise.allSettled(runs))
    .map((each: Untyped) => each.reason?.message ?? '')
    .join('');
}

function violationOf(Machine) {
  const workload = { next: () => Machine.call('run', { n: 1 }) };
  return simulate({
    seed: 1,
    members: 3,
    faults: [],
    durationMs: 500,
    machine: () => replayMachine(Machine),
    workload,
  }).violation;
}

describe('stateMachineSuite with a defined machine', () => {
  const samples = {
    commands: [pay(5n), pay(-2n)],
    queries: [Bank.call('all')],
    refused: [pay(-9n)],
  };
  for (const { name, run } of stateMachineSuite(Bank.create, samples)) test(name, run);

  test('passes one that keeps its input and changes it later', async () => {
    const Keeper = withCommand((log, input) => log.push(input) + log[0].n++);
    expect(await failuresOf(Keeper)).toBe('');
  });

  test('finds a state that cannot be saved', async () => {
    const Spoiled = withCommand((log) => log.push(new URL('a:b')));
    expect(await failuresOf(Spoiled)).toContain('state[0] is an instance of URL');
  });
});

describe('the testkit, with replayMachine', () => {
  test.each([
    ['Date.now()', () => Date.now()],
    ['new Date()', () => new Date()],
    ['Math.random()', () => Math.random()],
  ])('finds %s in a command', async (_name, read) => {
    const Machine = withCommand((log) => log.push(read()));
    expect(await failuresOf(Machine)).toContain('differs');
    expect(violationOf(Machine)?.message).toContain('the machines differ');
  });

  test('accepts the time and the random numbers from the context', () => {
    const Machine = withCommand((log, _input, c) => log.push(new Date(c.wallMs), c.random()));
    expect(violationOf(Machine)).toBeUndefined();
  });

  test('simulates commands and queries, and shows the state to an invariant', () => {
    const balance = Bank.call('balance', 'shop');
    const { violation } = simulate({
      seed: 2,
      faults: [],
      machine: () => replayMachine(Bank),
      workload: {
        next: (draw) => draw.pick([pay(1n), balance]),
        isRead: (call) => call === balance,
      },
      invariant: ({ state }) => (state.get('shop') ?? 0n) < 10n,
    });
    expect(violation?.message).toMatch(/the invariant .* returns false/);
  });
});

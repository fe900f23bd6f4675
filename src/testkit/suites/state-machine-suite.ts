// What every StateMachine must do, as far as it can be seen from outside.
import type { SnapshotSource, StateMachine } from '../../contracts/index.ts';
import { msgpack } from '../../formats/index.ts';
import { isTransactionalMachine } from '../../machines/index.ts';
import {
  type AppliedPosition,
  cut,
  DrivenMachine,
  type Machine,
  type MachineSamples,
  type ObservedState,
  readSource,
  type Samples,
} from './driven-machine.ts';
import { SharedChanges } from './shared-changes.ts';
import { type Case, expectEqual, expectTrue } from './suite.ts';

interface MachineFixture {
  readonly samples: Samples;
  /** The index of the last sample. */
  readonly last: number;
  start(): Promise<DrivenMachine>;
}

/**
 * Returns the test cases that every `StateMachine` must pass.
 *
 * `make` creates a state machine without any state. It is called some dozens of times for each
 * case, and must return a new one each time.
 *
 * While a method of a machine runs, it sees a `Date` and a `Math.random` of its own, so a machine
 * that uses them is found out. After the first `await` in that method it sees the real ones again.
 *
 * A transactional machine need not be deterministic: one machine runs each call, and the others
 * apply its changes.
 *
 * For a defined machine without `previous`, it emits a warning if the samples go wrong on the state
 * of the version before.
 *
 * @category Building blocks
 */
export function stateMachineSuite<C, R, Q, A>(
  make: () => StateMachine<C, R, Q, A> | PromiseLike<StateMachine<C, R, Q, A>>,
  samples: MachineSamples<NoInfer<C>, NoInfer<Q>>,
): readonly Case[] {
  return cases.map(([name, body]) => ({
    name,
    run: async () => {
      let made = 0;
      const changes = new SharedChanges();
      const start = async () => {
        const machine = (await make()) as Machine;
        const driven = new DrivenMachine(machine, samples, ++made, { changes });
        if (isTransactionalMachine(machine)) {
          await driven.restore(changes.firstStateOf(machine), driven);
        }
        return driven;
      };
      return body({ samples, last: samples.commands.length, start });
    },
  }));
}

const cases: readonly (readonly [string, (trial: MachineFixture) => Promise<void>])[] = [
  [
    'two machines with the same log are equal, whatever clock and random numbers they see',
    isDeterministic,
  ],
  ['the machine does not change a command', keepsCommands],
  ['applyBatch has the same results as apply, however the log is divided', dividesAnyhow],
  ['queries and snapshots do not change the state', isUnmovedByQuestions],
  ['an invalid command gets an answer, and changes nothing', answersRefused],
  ['a machine that is restored, at any index, is equal and stays equal', goesOnRestored],
  ['restore accepts chunks of any size', takesAnyPieces],
  ['restore does not change the chunks, not even later', keepsPieces],
  ['restore replaces the whole state', replacesAll],
  ['a snapshot shows the state at the moment of the call, however late it is read', isReadLate],
  [
    'a chain of incremental snapshots restores the same state, however late it is read',
    restoresChains,
  ],
  ['different states have different digests', tellsApart],
  ['tick expires everything that is due', fallsDue],
  ['after syncApplied, lastApplied names the last command, also after a restore', syncsPosition],
];

async function isDeterministic({ last, start }: MachineFixture): Promise<void> {
  const one = await start();
  const other = await start();
  for (let index = 1; index <= last; index++) {
    const results = await one.applyTo(index);
    const others = await other.applyTo(index);
    expectEqual(others, results, `two machines give different results at index ${index}`);
    expectSame(await other.state(), await one.state(), `two machines at index ${index}`);
  }
}

async function keepsCommands({ last, samples, start }: MachineFixture): Promise<void> {
  const codec = samples.codec ?? msgpack<unknown>();
  const one = await start();
  await one.applyTo(last);
  const many = await start();
  if (many.machine.applyBatch !== undefined) await many.applyBatchesTo(last, last);
  for (const { given } of [one, many]) {
    for (const [at, command] of given.entries()) {
      const now = codec.encode(command);
      const before = codec.encode(samples.commands[at]);
      expectBytes(now, before, `the machine has changed the command it was given at ${at + 1}`);
    }
  }
}

async function dividesAnyhow({ last, start }: MachineFixture): Promise<void> {
  const one = await start();
  if (one.machine.applyBatch === undefined) return;
  const results = await one.applyTo(last);
  const state = await one.state();
  for (const size of [1, 2, 3, last]) {
    const other = await start();
    const others = await other.applyBatchesTo(last, size);
    expectEqual(others, results, `applyBatch gives other results than apply, ${size} at once`);
    expectSame(await other.state(), state, `applyBatch, ${size} at once`);
  }
}

async function isUnmovedByQuestions({ last, start }: MachineFixture): Promise<void> {
  const quiet = await start();
  const asked = await start();
  for (let index = 0; index <= last; index++) {
    const results = await quiet.applyTo(index);
    expectEqual(await asked.applyTo(index), results, 'earlier queries have changed a result');
    const state = await asked.state();
    await readSource(await asked.snapshot());
    expectSame(await asked.state(), state, `queried twice at index ${index}`);
  }
  expectSame(await asked.state(), await quiet.state(), 'one machine was queried, and one was not');
}

async function answersRefused({ last, samples, start }: MachineFixture): Promise<void> {
  for (const index of [0, last]) {
    const one = await start();
    const other = await start();
    await one.applyTo(index);
    await other.applyTo(index);
    const state = await one.state();
    for (const [at, command] of (samples.refused ?? []).entries()) {
      const result = await one.apply(command);
      expectEqual(
        await other.apply(command),
        result,
        `two machines give different answers to refused command ${at}`,
      );
      expectSame(await one.state(), state, `after refused command ${at}`);
    }
  }
}

async function goesOnRestored({ last, start }: MachineFixture): Promise<void> {
  const first = await start();
  let next = await start();
  for (let index = 0; index <= last; index++) {
    const results = await first.applyTo(index);
    expectEqual(
      await next.applyTo(index),
      results,
      `restored, it gives other results at index ${index}`,
    );
    next = await restored(await start(), await next.snapshot(), next);
    expectSame(await next.state(), await first.state(), `restored at index ${index}`);
  }
}

async function takesAnyPieces({ last, start }: MachineFixture): Promise<void> {
  for (const index of [0, last]) {
    const first = await start();
    await first.applyTo(index);
    const state = await first.state();
    const snapshot = await readSource(await first.snapshot());
    for (const size of [1, 2, 7, 100]) {
      const next = await restored(await start(), snapshot, first, size);
      expectSame(await next.state(), state, `restored from chunks of ${size} bytes`);
    }
  }
}

async function keepsPieces({ last, start }: MachineFixture): Promise<void> {
  const first = await start();
  await first.applyTo(last >> 1);
  const snapshot = await readSource(await first.snapshot());
  const pieces = cut(snapshot, 100);
  const next = await start();
  await next.restore(pieces, first);
  await next.applyTo(last);
  for (const [at, piece] of pieces.entries()) {
    const before = snapshot.subarray(at * 100, (at + 1) * 100);
    expectBytes(piece, before, 'the machine has changed a chunk from which it was restored');
  }
}

async function replacesAll({ last, start }: MachineFixture): Promise<void> {
  for (const index of [0, last >> 1]) {
    const first = await start();
    const used = await start();
    await first.applyTo(index);
    await used.applyTo(last);
    await restored(used, await first.snapshot(), first);
    expectSame(await used.state(), await first.state(), 'restored while in use');
    const results = await first.applyTo(last);
    expectEqual(await used.applyTo(last), results, 'restored in use, it gives other results');
  }
}

async function isReadLate({ last, start }: MachineFixture): Promise<void> {
  const first = await start();
  const taken: (AppliedPosition & {
    readonly source: SnapshotSource;
    readonly state: ObservedState;
  })[] = [];
  for (let index = 0; index <= last; index++) {
    await first.applyTo(index);
    const state = await first.state();
    const source = await first.snapshot();
    taken.push({ index, timeMs: first.timeMs, source, state });
  }
  for (const { source, state, ...place } of taken) {
    const next = await restored(await start(), source, place);
    expectSame(
      await next.state(),
      state,
      `restored from a snapshot that was read late, at index ${place.index}`,
    );
  }
}

/** A part of an incremental snapshot, whose bytes have not been read yet. */
interface TakenPart extends AppliedPosition {
  readonly source: SnapshotSource;
  readonly isChanges: boolean;
  readonly state: ObservedState;
}

async function restoresChains({ last, start }: MachineFixture): Promise<void> {
  const { changesSince, restoreChanges } = (await start()).machine;
  if (changesSince === undefined && restoreChanges === undefined) return;
  const hasBoth = changesSince !== undefined && restoreChanges !== undefined;
  expectTrue(hasBoth, 'the machine needs both changesSince and restoreChanges, or neither');
  const first = await start();
  const results = await first.applyTo(last);
  for (const step of [1, 3]) {
    let chain: (Omit<TakenPart, 'source'> & { readonly bytes: Uint8Array })[] = [];
    for (const { source, ...part } of await takeParts(start, last, step)) {
      chain = [...(part.isChanges ? chain : []), { ...part, bytes: await readSource(source) }];
      const next = await start();
      for (const [at, { bytes, isChanges, ...place }] of chain.entries()) {
        await next.restore(cut(bytes, 61), place, { isChanges, hasMore: at < chain.length - 1 });
      }
      const where = `restored from ${chain.length} parts at index ${part.index}`;
      expectSame(await next.state(), part.state, where);
      if (part.index >= last) continue;
      const later = await next.applyTo(last);
      expectEqual(later, results.slice(part.index), `${where}, it gives other results`);
    }
  }
}

/** Takes a snapshot every `step` entries, and one after a last tick. A chain has up to 6 parts. */
async function takeParts(
  start: MachineFixture['start'],
  last: number,
  step: number,
): Promise<readonly TakenPart[]> {
  // Observing a state may take a snapshot, after which a machine forgets its changes.
  const writer = await start();
  const observed = await start();
  const parts: TakenPart[] = [];
  const take = async () => {
    const previous = parts.length % 6 === 0 ? undefined : parts.at(-1);
    const changes = previous && (await writer.changesSince(previous.index));
    const source = changes ?? (await writer.snapshot());
    const state = await observed.state();
    const { index, timeMs } = writer;
    parts.push({ index, timeMs, source, state, isChanges: changes !== undefined });
    return state;
  };
  let { dueMs } = await take();
  while (writer.index < last) {
    const index = Math.min(writer.index + step, last);
    for (const machine of [writer, observed]) await machine.applyTo(index);
    ({ dueMs } = await take());
  }
  if (dueMs === undefined) return parts;
  const timeMs = Math.max(dueMs, writer.timeMs);
  for (const machine of [writer, observed]) await machine.tick(timeMs);
  await take();
  return parts;
}

async function tellsApart({ last, start }: MachineFixture): Promise<void> {
  const machine = await start();
  if (machine.machine.digest === undefined) return;
  const states = new Map<string | undefined, ObservedState & { readonly index: number }>();
  for (let index = 0; index <= last; index++) {
    await machine.applyTo(index);
    const state = { ...(await machine.state()), index };
    const known = states.get(state.digest) ?? state;
    expectSame(state, known, `one digest at index ${known.index} and ${index}`);
    states.set(state.digest, known);
  }
}

async function fallsDue({ last, start }: MachineFixture): Promise<void> {
  const first = await start();
  await first.applyTo(last);
  const next = await restored(await start(), await first.snapshot(), first);
  for (let round = 0; round < 100; round++) {
    const { dueMs } = await first.state();
    if (dueMs === undefined) return;
    expectTrue(
      dueMs > Number.NEGATIVE_INFINITY,
      `nextDeadlineMs returns ${dueMs}, which is not a time in ms`,
    );
    const timeMs = Math.max(dueMs, first.timeMs);
    let isLater = false;
    // A machine may expire a fixed number of things at each tick.
    for (let ticks = 0; ticks < 100 && !isLater; ticks++) {
      await first.tick(timeMs);
      await next.tick(timeMs);
      const state = await first.state();
      expectSame(await next.state(), state, 'two machines after a tick');
      isLater = state.dueMs === undefined || state.dueMs > timeMs;
    }
    expectTrue(isLater, 'after a tick, nextDeadlineMs still returns the deadline that has passed');
  }
}

async function syncsPosition({ last, samples, start }: MachineFixture): Promise<void> {
  const first = await start();
  if (first.machine.syncApplied === undefined) return;
  const expectSynced = async ({ index, machine }: DrivenMachine, after: string) => {
    await machine.syncApplied?.();
    const position = await machine.lastApplied?.();
    const found = { index: position?.index, term: position?.term };
    expectEqual(found, { index, term: 1 }, `lastApplied is wrong after ${after}`);
  };
  for (const command of [...samples.commands, ...(samples.refused ?? [])]) {
    await first.apply(command);
    await expectSynced(first, `the command at index ${first.index}`);
  }
  if (last === 0) return;
  await expectSynced(await restored(await start(), await first.snapshot(), first), 'a restore');
}

async function restored(
  machine: DrivenMachine,
  source: SnapshotSource,
  place: AppliedPosition,
  size: number = 1000,
): Promise<DrivenMachine> {
  await machine.restore(cut(await readSource(source), size), place);
  return machine;
}

/** Compares one part after the other, so that the error says which one differs. */
function expectSame(actual: ObservedState, expected: ObservedState, where: string): void {
  expectEqual(actual.seen, expected.seen, `${where}: the state differs`);
  expectEqual(actual.dueMs, expected.dueMs, `${where}: nextDeadlineMs differs`);
  expectEqual(actual.digest, expected.digest, `${where}: the digest differs`);
}

function expectBytes(actual: Uint8Array, expected: Uint8Array, message: string): void {
  expectTrue(Buffer.compare(actual, expected) === 0, message);
}

// The simulated disk answers as the real one does, as long as no process ends: both are asked the
// same.
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Pair, System } from 'coxswain/level';
import { ManualClock, SimulatedDisk } from 'coxswain/testkit';
import { expect, test } from 'vitest';
import { nodeSystem } from '../../../../src/level/node-system.ts';
import { Random } from '../../../../src/testkit/simulator/index.ts';

const SEEDS = 10;
const CALLS = 80;

/** Asks for so many things, drawn from the seed; says what was answered, errors by their code. */
async function ask(system: System, root: string, seed: number): Promise<unknown[]> {
  const draw = new Random(seed, 'calls');
  const { files } = system;
  const answers: unknown[] = [];
  const path = () => join(root, draw.pick(['a', 'b', 'c', 'sub/a', 'none/a']));
  const key = () => Buffer.from(draw.pick(['k', 'ka', 'kb', 'l', 'm']));
  await files.makeFolder(root);
  await files.makeFolder(join(root, 'sub'));
  const database = await system.openDatabase(join(root, 'log'));
  const inFile = async () => {
    const file = await files.open(path(), draw.pick(['read', 'write', 'create']));
    const [at, count] = [draw.integer(0, 900), draw.integer(0, 900)];
    const isWriting = draw.chance(0.7);
    try {
      if (isWriting) await file.write(at, Buffer.alloc(count, draw.pick(['x', 'y'])));
      const bytes = await file.read(draw.integer(0, 900), draw.integer(0, 900));
      return [await file.size(), Buffer.from(bytes).toString()];
    } finally {
      await file.close();
    }
  };
  const calls = [
    inFile,
    inFile,
    () => files.rename(path(), path()),
    () => files.remove(path()),
    async () => [...(await files.list(join(root, draw.pick(['', 'sub', 'none']))))].sort(),
    () =>
      database.write([
        [key(), Buffer.from(`${draw.integer(0, 99)}`)],
        [key(), key()],
      ]),
    () => database.clear(key(), key()),
    async () => textOf(await database.last(key(), key())),
    async () => String(await database.get(key()).then((value) => value && Buffer.from(value))),
    async () => {
      const found: string[] = [];
      for await (const pair of database.read(key(), key())) found.push(textOf(pair));
      return found;
    },
  ];
  for (let count = 0; count < CALLS; count++) {
    const call = draw.pick(calls);
    const answer = await call().catch((error: { code: string }) => error.code);
    answers.push(answer);
  }
  await database.close();
  return answers;
}

function textOf(pair: Pair | undefined): string {
  return (pair ?? []).map((bytes) => Buffer.from(bytes).toString()).join('=');
}

test(`${SEEDS * CALLS} calls are answered as by the system itself`, async () => {
  const folder = await mkdtemp(join(tmpdir(), 'coxswain-'));
  try {
    for (let seed = 1; seed <= SEEDS; seed++) {
      const { system } = new SimulatedDisk({ clock: new ManualClock() });
      const real = await ask(nodeSystem, join(folder, String(seed)), seed);
      expect(await ask(system, '/data', seed), `seed ${seed}`).toEqual(real);
    }
  } finally {
    await rm(folder, { recursive: true });
  }
});

// Migrates a two-way table in one database after the other, with writes in between. It adds a
// column and fills it, and may also rename or drop one. No value may be lost.
//
// The columns are its own, so the applications and their judge need not know them.
import { setTimeout as sleep } from 'node:timers/promises';
import type { Side } from './create-schema.ts';
import { Dice } from './dice.ts';
import type { Step } from './plan.ts';
import { quote } from './sql.ts';
import { Broken, type World } from './world.ts';

export interface MigratedPair {
  stop(): Promise<void>;
  /** Starts the replication, and checks that both databases become equal. */
  settle(): Promise<void>;
}

const MAX_WAIT_MS = 45_000;

/** Both databases must be equal, and their replication running. */
export async function migrateTwoWay(world: World, step: Step, pair: MigratedPair): Promise<void> {
  const table = world.table(step.table);
  if (table === undefined) return;
  const name = quote('postgres', table);
  const dice = new Dice(step.salt);
  const [first, second]: [Side, Side] = dice.chance(0.5)
    ? ['source', 'target']
    : ['target', 'source'];
  const run = (side: Side, ...statements: string[]) => world.run(side, statements);
  const holds = async (side: Side, condition: string) => {
    const text = `select 1 from ${name} where (${condition}) is not true`;
    return (await world[side].admin.select(text)).length === 0;
  };
  const send = async (from: Side, to: Side, written: string, arrived = written) => {
    await run(from, `update ${name} set ${written}`);
    for (const until = Date.now() + MAX_WAIT_MS; !(await holds(to, arrived)); await sleep(20)) {
      if (Date.now() > until) throw new Broken('table held up', `${name} lacks ${arrived}`);
    }
  };
  const alter = (side: Side, change: string) => run(side, `alter table ${name} ${change}`);
  for (const side of [first, second]) await alter(side, 'add sim_note text, add sim_old text');
  await pair.settle();
  const change = dice.pick(['', 'rename sim_old to sim_renamed', 'drop sim_old']);
  const migrate = async (side: Side, isFilled: boolean) => {
    await alter(side, 'add sim_new text');
    if (isFilled) await run(side, `update ${name} set sim_new = 'filled'`);
    if (change !== '') await alter(side, change);
  };
  const expected = ["sim_new = 'filled'"];
  if (dice.chance(0.5)) {
    world.count('two-way writes before a new column is copied');
    await pair.stop();
    await migrate(first, true);
    await migrate(second, false);
    await run(second, `update ${name} set sim_note = 'second'`);
  } else {
    world.count('two-way writes between two migrations');
    await migrate(first, true);
    await send(first, second, "sim_note = 'early'");
    if (change.startsWith('rename')) {
      await send(second, first, "sim_old = 'second'", "sim_renamed = 'second'");
      expected.push("sim_renamed = 'second'");
    }
    await send(first, second, "sim_note = 'first'");
    expected.push("sim_note = 'first'");
    await migrate(second, dice.chance(0.5));
  }
  await pair.settle();
  for (const side of [first, second]) {
    for (const condition of expected) {
      if (await holds(side, condition)) continue;
      throw new Broken('rows differ', `${name} has lost ${condition} in the ${side}`);
    }
  }
  const columns = ['sim_note', 'sim_old', 'sim_renamed', 'sim_new'];
  const drop = columns.map((column) => `drop if exists ${column}`).join(', ');
  for (const side of [first, second]) await alter(side, drop);
  await pair.settle();
}

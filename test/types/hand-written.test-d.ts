// The types of machines that are written by hand, in `openCluster`.
import { defineMachine, type Proposed, type StateMachine } from 'coxswain';
import { openCluster } from 'coxswain/cluster';
import { type KvAnswer, KvMachine } from 'coxswain/kv';
import * as v from 'valibot';
import { expectTypeOf, test } from 'vitest';
import { z } from 'zod';

declare class Words implements StateMachine<string, number, { word: string }, boolean> {
  apply(word: string): Promise<number>;
  query(query: { word: string }): boolean;
  snapshot(): Uint8Array;
  restore(): void;
}

test('propose and read are typed from the machine, beside a defined one', async () => {
  const Count = defineMachine({ state: () => ({ n: 0 }), commands: { add: (state) => ++state.n } });
  const plain = (): StateMachine<number, string, 'size', number> => ({}) as never;
  const machines = { words: () => new Words(), count: Count, keys: KvMachine.create, plain };
  const cluster = await openCluster({ machines });
  const { count, keys, words } = cluster.machines;
  expectTypeOf(await words.propose('heave')).toEqualTypeOf<Proposed<number>>();
  expectTypeOf(
    await words.read({ word: 'heave' }, { consistency: 'local' }),
  ).toEqualTypeOf<boolean>();
  expectTypeOf(await count.add()).toEqualTypeOf<number>();
  expectTypeOf(await keys.read({ type: 'lock', lock: 'a' })).toExtend<KvAnswer>();
  expectTypeOf(await cluster.machines.plain.propose(1)).toEqualTypeOf<Proposed<string>>();
  expectTypeOf(await cluster.machines.plain.read('size')).toEqualTypeOf<number>();
  // @ts-expect-error The command is a string.
  await words.propose(1);
  // @ts-expect-error The query is an object.
  await words.read('heave');
});

test('propose takes the input of the schema, whose output must be a command', async () => {
  class Zod extends Words {
    readonly input = z.number().transform(String);
  }
  class Valibot extends Words {
    readonly input = v.pipe(v.boolean(), v.transform(String));
  }
  class Unfit extends Words {
    readonly input = z.number();
  }
  const { machines } = await openCluster({
    machines: {
      zod: () => new Zod(),
      valibot: async () => new Valibot(),
      unfit: () => new Unfit(),
    },
  });
  await machines.zod.propose(1);
  await machines.valibot.propose(true);
  // @ts-expect-error The schema takes a number.
  await machines.zod.propose('1');
  // @ts-expect-error The schema gives a number, but apply takes a string.
  await machines.unfit.propose(1);
});

test('an instance or a class is not a factory', async () => {
  // @ts-expect-error Each member needs a machine of its own.
  await openCluster({ machines: { words: new Words() } });
  // @ts-expect-error A class cannot be called.
  await openCluster({ machines: { words: Words } });
});

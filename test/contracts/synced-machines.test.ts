// stateMachineSuite on machines with `syncApplied`: a sound one, and two that lose their position.
import type { ApplyContext } from 'coxswain';
import { stateMachineSuite } from 'coxswain/testkit';
import { expect, test } from 'vitest';
import { EMPTY, SyncedReplica, TestDatabase } from '../support/cluster/stored-replica.ts';

async function check(Machine: typeof SyncedReplica): Promise<void> {
  const samples = { commands: ['one', '', 'two'], queries: [undefined] };
  const cases = stateMachineSuite(() => new Machine(new TestDatabase()), samples);
  for (const { run } of cases) await run();
}

test('a machine that stores its position with every command passes the suite', async () => {
  await expect(check(SyncedReplica)).resolves.toBeUndefined();
});

test('the suite finds a command without effects that leaves the position behind', async () => {
  class Skipping extends SyncedReplica {
    override apply(command: string, context: ApplyContext): number {
      return command === '' ? 0 : super.apply(command, context);
    }
  }
  await expect(check(Skipping)).rejects.toThrow(
    'lastApplied is wrong after the command at index 2',
  );
});

test('the suite finds a restore that drops the position', async () => {
  class Forgetting extends SyncedReplica {
    override async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
      await super.restore(chunks);
      this.database.written = { ...this.database.written, position: EMPTY.position };
    }
  }
  await expect(check(Forgetting)).rejects.toThrow('lastApplied is wrong after a restore');
});

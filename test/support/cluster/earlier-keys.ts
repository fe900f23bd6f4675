// Lets a member of a test cluster announce an earlier version of the keys, as an old release does.
import { KvMachine } from 'coxswain/kv';
import { vi } from 'vitest';

/** The members that `start` opens have this version. */
export async function withKeysVersion<T>(version: number, start: () => Promise<T>): Promise<T> {
  const create = KvMachine.create.bind(KvMachine);
  const spy = vi
    .spyOn(KvMachine, 'create')
    .mockImplementation(async (...given) => Object.assign(await create(...given), { version }));
  try {
    return await start();
  } finally {
    spy.mockRestore();
  }
}

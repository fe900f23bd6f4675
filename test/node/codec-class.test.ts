import { msgpackr } from 'coxswain';
import { expect, test } from 'vitest';
import { startCluster } from '../support/defined/bank.ts';

test("a session works if the codec's parts are getters of a class", async () => {
  class Codecs {
    get command() {
      return msgpackr();
    }
    get result() {
      return msgpackr();
    }
  }
  const create = () => ({ apply: (n) => n + 1, snapshot: () => Uint8Array.of(0), restore() {} });
  const { leader } = await startCluster(undefined, {
    size: 1,
    stateMachine: create,
    codec: new Codecs(),
  });
  const session = await leader.openSession();
  expect((await session.propose(1)).result).toBe(2);
});

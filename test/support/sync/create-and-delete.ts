// Leaves tombstones at a site.
import { proposeWrites } from 'coxswain/kv';

export async function createAndDelete({ proposer }, namespace, from, count = 1000) {
  const names = Array.from({ length: count }, (_, at) => ({
    namespace,
    key: `order ${from + at}`,
  }));
  for (const value of [{ content: Buffer.from('1') }, { delete: true }]) {
    await proposeWrites(proposer, { writes: names.map((name) => ({ ...name, ...value })) });
  }
}

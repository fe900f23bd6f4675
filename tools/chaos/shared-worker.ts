// One process on a shared folder. It makes the calls that its parent sends, and closes at SIGTERM.
// Its options are variables.
import { openCluster } from '../../src/cluster/index.ts';
import type { Proposed, ReadOptions } from '../../src/contracts/index.ts';
import { encodeError, type WireError } from '../../src/http/protocol/index.ts';
import type { KvCommand, KvQuery, KvResult } from '../../src/kv/index.ts';

export type SharedCall = { readonly id: number; readonly options: ReadOptions } & (
  | { readonly command: KvCommand }
  | { readonly query: KvQuery }
);

export type SharedMessage =
  | { readonly type: 'open' | 'holding' }
  | { readonly type: 'returned'; readonly id: number; readonly value: unknown }
  | { readonly type: 'failed'; readonly id: number; readonly error: WireError };

const losesWrites = process.argv.includes('lost-write');
const tell = (message: SharedMessage) => process.send?.(message, undefined, {}, () => undefined);
const info = (_: object, text: string) => text.includes('runs the') && tell({ type: 'holding' });
const log = (fields: object, text: string) => console.error(process.pid, text, fields);

process.once('disconnect', () => process.exit());
const cluster = await openCluster({ logger: { debug() {}, info, warn: log, error: log } });
const calls = new Set<Promise<unknown>>();
let lastWrite: Proposed<KvResult> | undefined;
let writeCount = 0;

async function answer(call: SharedCall): Promise<unknown> {
  if ('query' in call) return cluster.proposer.read(call.query, call.options);
  if (call.command.type !== 'write') return cluster.proposer.propose(call.command, call.options);
  // On a busy machine a short round has few writes, so the canary loses every second one.
  if (losesWrites && ++writeCount % 2 === 0 && lastWrite?.result.ok) return lastWrite;
  const proposed = await cluster.proposer.propose(call.command, call.options);
  lastWrite = proposed;
  return proposed;
}

process.on('message', (call: SharedCall) => {
  const { id } = call;
  const answered = answer(call).then(
    (value) => tell({ type: 'returned', id, value }),
    (error: unknown) => tell({ type: 'failed', id, error: encodeError(error) }),
  );
  calls.add(answered);
  void answered.then(() => calls.delete(answered));
});
process.once('SIGTERM', () => cluster.close(() => Promise.all(calls)).then(() => process.exit()));
tell({ type: 'open' });

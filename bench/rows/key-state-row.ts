// The memory that a KvMachine takes for its versions, and the cost of its snapshot and restore.
import { setImmediate as nextTurn } from 'node:timers/promises';
import { jsonValues, KvMachine } from 'coxswain/kv';
import { keyName, keyNumber, keyValue, NAMESPACE } from '../keys/workload.ts';
import { contextAt } from './apply-context.ts';
import { collectGarbage } from './collect-garbage.ts';
import type { KeyStateResult, KeyStateSpec } from './row-types.ts';

const codec = jsonValues<object>();

export async function measureKeyState({ keys }: KeyStateSpec): Promise<KeyStateResult> {
  const machine = await KvMachine.create();
  const firstBytes = await writeAll(machine, keys);
  const chunks: Uint8Array[] = [];
  const snapshot = await timed(async (pause) => {
    for await (const chunk of machine.snapshot() as Iterable<Uint8Array>) {
      chunks.push(chunk);
      await pause();
    }
  });
  const copy = await KvMachine.create();
  const restore = await timed((pause) => copy.restore(paced(chunks, pause)));
  const digest = machine.digest();
  const laterBytes = await writeAll(machine, keys);
  // The copy must outlive that measurement, or its memory would be subtracted.
  if (copy.digest() !== digest) throw new Error('the restored machine differs');
  return {
    firstBytes,
    laterBytes,
    snapshotMb: chunks.reduce((sum, { length }) => sum + length, 0) / 1e6,
    snapshotCpuMs: snapshot.cpuMs,
    snapshotBlockMs: snapshot.blockMs,
    restoreCpuMs: restore.cpuMs,
    restoreBlockMs: restore.blockMs,
  };
}

/** Writes each key once. Returns the memory for each version, without its name and content. */
async function writeAll(machine: KvMachine, keys: number): Promise<number> {
  let ownBytes = await usedBytes();
  for (let call = 0; call < keys; call++) {
    const n = keyNumber(call, keys);
    const [key, content] = [keyName(n), codec.encode(keyValue(n, 100))];
    const writes = [{ namespace: NAMESPACE, key, content, contentType: 'application/json' }];
    const context = { ...contextAt(machine.revision + 1), machineVersion: machine.version };
    machine.apply({ type: 'write', writes }, context);
    ownBytes += Buffer.byteLength(`${NAMESPACE}/${key}`) + content.length;
  }
  return ((await usedBytes()) - ownBytes) / keys;
}

/** Counts the memory outside the heap too, which is only freed a little after a collection. */
async function usedBytes(): Promise<number> {
  collectGarbage();
  await nextTurn();
  collectGarbage();
  const { arrayBuffers, heapUsed } = process.memoryUsage();
  return arrayBuffers + heapUsed;
}

async function* paced(chunks: readonly Uint8Array[], pause: () => Promise<void>) {
  for (const chunk of chunks) {
    await pause();
    yield chunk;
  }
}

/** `work` calls `pause` wherever a node would let other work run. */
async function timed(work: (pause: () => Promise<void>) => Promise<void>) {
  await usedBytes();
  const before = process.cpuUsage();
  let [blockMs, sinceMs] = [0, performance.now()];
  const pause = async () => {
    await nextTurn();
    blockMs = Math.max(blockMs, performance.now() - sinceMs);
    sinceMs = performance.now();
  };
  await work(pause);
  await pause();
  const { system, user } = process.cpuUsage(before);
  return { blockMs, cpuMs: (system + user) / 1000 };
}

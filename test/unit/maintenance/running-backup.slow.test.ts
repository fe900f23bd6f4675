// A backup of a running member, and the new cluster that begins with it.
import { createWriteStream, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Writable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { createMemoryCluster, MemoryNetwork, RaftNode, type StateMachine } from 'coxswain';
import { FileStorage, FileVersionStore } from 'coxswain/file';
import { KvClient, KvMachine } from 'coxswain/kv';
import { recover, stat, verify } from 'coxswain/maintenance';
import { afterEach, beforeEach, describe, expect, onTestFinished, test } from 'vitest';
import { runCommandLine } from '../../../src/cli/log/log-commands.ts';

let folder = '';

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'coxswain-'));
});

afterEach(() => rmSync(folder, { recursive: true }));

class Lines implements StateMachine<string, number, void, string> {
  #lines: string[] = [];
  apply = (line: string) => this.#lines.push(line);
  query = () => this.#lines.join(' ');
  snapshot = () => Buffer.from(JSON.stringify(this.#lines));
  restore = async (chunks: AsyncIterable<Uint8Array>) => {
    this.#lines = JSON.parse(await text(chunks));
  };
}

async function openNode(cluster: string, id: string, path: string) {
  return RaftNode.open({
    cluster,
    id,
    address: id,
    bootstrap: [{ id, address: id }],
    stateMachine: new Lines(),
    storage: await FileStorage.open(path),
    transport: new MemoryNetwork().transport(id),
    heartbeatMs: 5,
    electionTimeoutMs: [15, 30] as const,
    minFreeBytes: 0,
  });
}

/** What a new cluster that begins with the backup answers. */
async function recovered(from: string): Promise<string> {
  const to = join(folder, 'new');
  await recover(from, to, { cluster: 'second', id: 'n', address: 'n' });
  const node = await openNode('second', 'n', to);
  try {
    return await node.read();
  } finally {
    await node.close();
  }
}

describe('a backup of a running member', () => {
  test('in a folder has all that was applied, and begins a new cluster', async () => {
    const node = await openNode('first', 'a', join(folder, 'a'));
    for (const line of ['one', 'two']) await node.propose(line);
    const to = join(folder, 'backup');
    const { index } = await node.backup(to);
    await node.propose('three');
    expect(await node.read()).toBe('one two three');
    await expect(node.backup(to)).rejects.toMatchObject({ code: 'ERR_INVALID_OPTION' });
    await node.close();
    expect((await verify(to)).findings).toEqual([]);
    expect((await stat(to)).last.index).toBe(index);
    await expect(openNode('first', 'a', to)).rejects.toMatchObject({ code: 'ERR_IDENTITY_TAKEN' });
    expect(await recovered(to)).toBe('one two');
  });

  test('of a store for one process opens again after `recover`', async () => {
    const store = await FileVersionStore.open(join(folder, 'a'));
    await new KvClient({ proposer: store, namespace: 'n' }).set('key', 'value');
    await store.backup(join(folder, 'backup'));
    await store.close();
    const begin = { cluster: 'again', id: 'local', address: 'local' };
    await recover(join(folder, 'backup'), join(folder, 'b'), begin);
    const again = await FileVersionStore.open(join(folder, 'b'), {}, { cluster: 'again' });
    const keys = new KvClient({ proposer: again, namespace: 'n' });
    expect((await keys.get('key'))?.content).toBe('value');
    await again.close();
  });

  test('in one file is read by the same tools, and damage to it is named', async () => {
    const cluster = await createMemoryCluster({ stateMachine: () => new Lines() });
    const leader = await cluster.leader();
    await leader.propose('one');
    const path = join(folder, 'backup');
    await leader.backup(createWriteStream(path));
    await expect(leader.backup(join(folder, 'x'))).rejects.toThrow(
      'this storage has no directories',
    );
    await cluster.close();
    expect((await verify(path)).findings).toEqual([]);
    const bytes = readFileSync(path);
    for (const at of [30, bytes.length - 30]) {
      const changed = Buffer.from(bytes);
      changed[at] = (changed[at] ?? 0) ^ 1;
      writeFileSync(join(folder, 'changed'), changed);
      const found = await verify(join(folder, 'changed')).catch(({ code }) => code);
      expect(found.findings?.[0]?.code ?? found, `byte ${at}`).toBe('ERR_STORE_CORRUPT');
    }
    writeFileSync(join(folder, 'cut'), bytes.subarray(0, -5));
    expect((await verify(join(folder, 'cut'))).findings).not.toEqual([]);
    writeFileSync(join(folder, 'other'), 'a text');
    await expect(verify(join(folder, 'other'))).rejects.toThrow(
      "neither a member's data directory",
    );
    expect(await recovered(path)).toBe('one');
  });
});

describe('a backup into a stream that fails', () => {
  const error = new Error('the volume is gone');
  const accept = (_chunk, _encoding, done) => done();
  const hanging = () => new Writable({ write: () => undefined });

  /** A slow one never finishes its snapshot. */
  async function open(isSlow = false) {
    const machine = new Lines();
    const never = { [Symbol.asyncIterator]: () => ({ next: () => new Promise(() => undefined) }) };
    if (isSlow) Object.assign(machine, { snapshot: () => never });
    const cluster = await createMemoryCluster({ size: 1, stateMachine: () => machine });
    onTestFinished(() => cluster.close());
    return cluster.leader();
  }

  test('rejects at once for a missing folder, even while the snapshot takes long', async () => {
    const backup = (await open(true)).backup(createWriteStream(join(folder, 'no', 'backup')));
    await expect(backup).rejects.toMatchObject({ code: 'ENOENT' });
  });

  test('rejects if it fails before, at a write, at its end or on closing', async () => {
    const node = await open();
    const streams = [
      () => hanging().destroy(error),
      () => new Writable({ write: (_chunk, _encoding, done) => done(error) }),
      () => new Writable({ write: accept, final: (done) => done(error) }),
      () => new Writable({ write: accept, destroy: (_error, done) => done(error) }),
    ];
    for (const create of streams) await expect(node.backup(create())).rejects.toBe(error);
    await expect(node.backup(hanging().end())).rejects.toThrow('has ended already');
    await expect(node.backup(hanging().destroy())).rejects.toThrow('destroyed stream');
  });

  test('raises no uncaught exception after the call was refused for another reason', async () => {
    const stream = hanging();
    await expect((await open()).backup(stream, { timeoutMs: -1 })).rejects.toThrow('timeoutMs');
    expect(() => stream.emit('error', error)).not.toThrow();
  });

  test('ends with ERR_ABORTED when the stream hangs and the signal aborts', async () => {
    const caller = new AbortController();
    const stream = new Writable({ write: () => caller.abort() });
    const backup = (await open()).backup(stream, { signal: caller.signal });
    await expect(backup).rejects.toMatchObject({ code: 'ERR_ABORTED', retryable: true });
  });
});

test("the error for a VersionStore's folder names a command that moves its keys", async () => {
  const [from, to] = [join(folder, 'laptop'), join(folder, 'a')];
  const store = await FileVersionStore.open(from);
  await new KvClient({ proposer: store, namespace: 'flags' }).set('beta', true);
  await store.close();
  const open = async (path: string) => {
    const member = { id: 'a', address: 'a' };
    const storage = await FileStorage.open(path);
    const transport = new MemoryNetwork().transport('a');
    const parts = { stateMachine: await KvMachine.create(), storage, transport };
    const timing = { heartbeatMs: 5, electionTimeoutMs: [15, 30] as const };
    return RaftNode.open({
      cluster: 'centre',
      ...member,
      bootstrap: [member],
      ...parts,
      ...timing,
    });
  };
  const { message } = await open(from).catch((error) => error);
  const [, typed = ''] = message.split('run: npx coxswain ');
  const args = typed.split(' ').map((word) => ({ DIR: from, NEW: to })[word] ?? word);
  const drop = async () => undefined;
  expect(await runCommandLine(args, drop, drop)).toBe(0);
  await using proposer = await open(to);
  expect((await new KvClient({ proposer, namespace: 'flags' }).get('beta'))?.content).toBe(true);
});

// The example with a custom transport, log store and resolver, and its own tests.
import '../../examples/19-custom-parts/parts.test.ts';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { MemorySnapshotStore, RaftNode } from 'coxswain';
import { openSnapshotFolder } from 'coxswain/file';
import { expect, test } from 'vitest';
import { ChannelTransport } from '../../examples/19-custom-parts/channel-transport.ts';
import { openStorage } from '../../examples/19-custom-parts/site.ts';
import { Recorder } from '../support/cluster/recorder.ts';
import { tempFolder } from '../support/open-cluster/members.ts';
import { prepareExample } from '../support/run-example.ts';

const runExample = await prepareExample('19-custom-parts');

test('sites wired by hand push, pull, detect a conflict, merge and roll back', async () => {
  const { stdout } = await runExample();
  expect(stdout).toContain("pushed to us: [ 'milk', 'tea' ]");
  expect(stdout).toContain('detected: concurrentModification');
  expect(stdout).toContain("merged at eu: [ 'bread', 'jam', 'tea' ]");
  expect(stdout).toContain("merged at us: [ 'bread', 'jam', 'tea' ]");
  expect(stdout).toContain("rolled back at us: [ 'milk', 'tea' ]");
  expect(stdout).toMatch(/records pulled by eu: [1-9]/);
});

test('members on custom parts replicate, restart from snapshots and refuse damage', async () => {
  const folder = tempFolder();
  const bootstrap = [...'ab'].map((id) => ({ id, address: `member-${id}` }));
  const open = async (self: (typeof bootstrap)[number]) =>
    RaftNode.open({
      ...self,
      cluster: 'custom',
      bootstrap,
      electionTimeoutMs: [300, 600],
      heartbeatMs: 50,
      requestTimeoutMs: 60_000,
      snapshot: { keepEntries: 0 },
      stateMachine: new Recorder(),
      storage: await openStorage(join(folder, self.id)),
      transport: new ChannelTransport(),
    });
  const run = async (word: string) => {
    await using a = await open(bootstrap[0]);
    await using b = await open(bootstrap[1]);
    await (await a.openSession()).propose(word);
    const words = await b.read();
    await Promise.all([a.takeSnapshot(), b.takeSnapshot()]);
    return words;
  };
  await run('one');
  expect(await run('two')).toEqual(['one', 'two']);

  const log = join(folder, 'a', 'log');
  writeFileSync(log, readFileSync(log).subarray(0, -1));
  await expect(open(bootstrap[0])).rejects.toMatchObject({ code: 'ERR_STORE_CORRUPT' });
});

test('the exported snapshot stores start empty, and a file is refused as a folder', async () => {
  expect(await new MemorySnapshotStore().latest()).toBeUndefined();
  const file = join(tempFolder(), 'file');
  writeFileSync(file, '');
  await expect(openSnapshotFolder(file)).rejects.toMatchObject({ code: 'ERR_STORE_FAILED' });
  await expect(openSnapshotFolder('')).rejects.toMatchObject({ code: 'ERR_INVALID_OPTION' });
});

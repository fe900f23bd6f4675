// Backups in a real S3 server.
import { spawn } from 'node:child_process';
import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { backupFolder, verify } from 'coxswain/maintenance';
import { beforeAll, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import { start as cli } from '../../support/cli.ts';
import { restored } from '../../support/maintenance/archive.ts';
import { BUCKET, hasS3Server, startS3Server } from '../../support/maintenance/s3-server.ts';
import {
  freeAddress,
  listOf,
  open,
  PATIENTLY,
  recordingLogger,
  tempFolder,
} from '../../support/open-cluster/members.ts';

const { signal } = new AbortController();
const SCHEDULE = { everyMs: 2 ** 40, keep: 3, logEveryMs: 1000 };

describe.skipIf(!hasS3Server)('with S3', () => {
  let server: Awaited<ReturnType<typeof startS3Server>>;
  beforeAll(async () => {
    server = await startS3Server();
    return server.stop;
  }, 150_000);
  beforeEach(() => server.useVariables());

  test.each([
    ['a missing bucket', 'nowhere', {}, 'NoSuchBucket'],
    ['an empty prefix', `${BUCKET}/typo`, {}, 'no scheduled backups'],
    ['a single backup', `${BUCKET}/shop/monday.backup`, {}, `Use s3://${BUCKET}/shop, or`],
    [
      'a wrong secret',
      BUCKET,
      { AWS_SECRET_ACCESS_KEY: 'secret-of-others' },
      'SignatureDoesNotMatch',
    ],
    ['an unknown key', BUCKET, { AWS_ACCESS_KEY_ID: 'stranger' }, 'InvalidAccessKeyId'],
  ])('a restore names %s, and writes nothing', async (_, path, variables, cause) => {
    for (const [name, value] of Object.entries(variables)) vi.stubEnv(name, value);
    const data = tempFolder();
    const { code, complaint } = await cli([
      'restore',
      `s3://${path}`,
      '--data',
      data,
      '--name',
      'new',
    ]).ended;
    expect(complaint).toContain(cause);
    expect([code > 0, complaint.includes('secret-of'), readdirSync(data)]).toEqual([
      true,
      false,
      [],
    ]);
  });

  test('a store reads its file of credentials again when the server refuses them', async () => {
    const { AWS_ACCESS_KEY_ID: valid, AWS_SECRET_ACCESS_KEY: secret } = process.env;
    const file = join(tempFolder(), 'credentials');
    const rotate = (id) =>
      writeFileSync(file, `[default]\naws_access_key_id=${id}\naws_secret_access_key=${secret}\n`);
    vi.stubEnv('AWS_SHARED_CREDENTIALS_FILE', file);
    for (const name of ['AWS_ACCESS_KEY_ID', 'AWS_SECRET_ACCESS_KEY']) vi.stubEnv(name, undefined);
    const store = backupFolder(`s3://${BUCKET}/rotated`);
    rotate('expired');
    await expect(store.list(signal)).rejects.toThrow('InvalidAccessKeyId');
    rotate(valid);
    expect(await store.list(signal)).toEqual([]);
  });

  test('a member without its bucket says so, and takes writes', async () => {
    const { lines, logger } = recordingLogger();
    const backups = { folder: 's3://nowhere', ...SCHEDULE };
    const member = await open({ ...(await listOf('a'))('a'), backups, logger });
    await expect.poll(() => lines.join(), PATIENTLY).toContain('Create the bucket');
    await member.keys('shop').set('mode', 'on');
  });

  test('a cluster that loses its leader under load is restored to a time', async () => {
    const folder = `s3://${BUCKET}/shop`;
    const store = backupFolder(folder);
    // These names come first, so the archive is on the later pages of a listing.
    const fill = async (lane) => {
      for (let at = 0; at < 101; at++) await store.put(`${lane}-${at}`, Readable.from([]), signal);
    };
    await Promise.all([...'0123456789'].map(fill));
    const optionsOf = await listOf('abc');
    const { data, members } = optionsOf('a');
    const flags = {
      data,
      id: 'a',
      http: await freeAddress(),
      members: members.map(({ address, id }) => `${id}=${address}`).join(),
      'backup-folder': folder,
      'backup-every-ms': SCHEDULE.everyMs,
      'backup-keep': SCHEDULE.keep,
      'backup-log-every-ms': SCHEDULE.logEveryMs,
    };
    const args = Object.entries(flags).flatMap(([name, value]) => [`--${name}`, `${value}`]);
    const leader = spawn(process.execPath, ['dist/cli/main.js', 'serve', ...args], {
      stdio: 'ignore',
    });
    onTestFinished(() => void leader.kill('SIGKILL'));
    const others = await Promise.all(
      [...'bc'].map((id) => open({ ...optionsOf(id), backups: { folder, ...SCHEDULE } })),
    );
    const filesOfLeader = async () => (await store.listPrefix('a_', signal)).length;
    const slowly = { timeout: 60_000, interval: 200 };
    await expect.poll(filesOfLeader, slowly).toBeGreaterThan(1);
    await vi.waitFor(async () => {
      await others
        .find(({ node }) => node.status().role === 'leader')
        ?.node.transferLeadership('a');
      expect(others[0].node.status().leader).toBe('a');
    }, slowly);

    const orders = others[0].keys('orders');
    let count = 0;
    const burst = () =>
      Promise.all(
        Array.from({ length: 8 }, () => orders.set(`${count++}`, 1, { timeoutMs: 60_000 })),
      );
    for (const files = await filesOfLeader(); (await filesOfLeader()) < files + 2;) await burst();
    await Promise.all([burst(), leader.kill('SIGKILL')]);
    await burst();
    // The time of an entry may differ a little from the clock.
    const [kept, untilMs] = [count, Date.now() + 250];
    await expect.poll(Date.now, PATIENTLY).toBeGreaterThan(untilMs + 250);
    await burst();
    await Promise.all(others.map((member) => member.close()));

    const countOrders = async (one) =>
      (await Readable.from(one.keys('orders').list()).toArray()).length;
    expect(await restored(folder, { untilMs }, {}, countOrders)).toBe(kept);
    const progress = vi.fn();
    expect((await cli(['restore', folder, '--dry-run'], { progress }).ended).out).toContain(folder);
    expect(progress).toHaveBeenCalledWith(expect.stringContaining('fetching'));
    expect((await verify(folder)).findings).toEqual([]);
  }, 180_000);

  // This test comes last, because a new server delays the first large upload for many seconds.
  test('a large object is stored whole, and nothing stays of one that fails', async () => {
    const store = backupFolder(`s3://${BUCKET}/parts/`);
    const bytes = Buffer.alloc(6 * 1024 * 1024, 'seven b');
    async function* failing() {
      yield bytes;
      throw new Error('the member has closed');
    }
    await store.put('a%2F1', Readable.from([bytes]), signal);
    await store.put('empty', Readable.from([]), signal);
    await expect(store.put('half', Readable.from(failing()), signal)).rejects.toThrow('has closed');
    expect((await server.client.listMultipartUploads({ Bucket: BUCKET })).Uploads ?? []).toEqual(
      [],
    );
    expect(await store.list(signal)).toEqual(['a%2F1', 'empty']);
    expect(bytes.equals(await buffer((await store.openObject('a%2F1', signal)).content))).toBe(
      true,
    );
    const start = await store.openObject('a%2F1', signal, 5);
    expect([start.bytes, `${await buffer(start.content)}`]).toEqual([bytes.length, 'seven']);
    expect((await store.openObject('empty', signal, 5)).bytes).toBe(0);
    await store.remove('empty', signal);
    expect(await store.openObject('empty', signal)).toBeUndefined();
  }, 60_000);
});

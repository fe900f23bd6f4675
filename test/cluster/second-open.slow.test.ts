// A second `openCluster` for a folder or a port is refused with an error that says who has it.
import { once } from 'node:events';
import { symlinkSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { openCluster } from 'coxswain/cluster';
import { FileStorage } from 'coxswain/file';
import { expect, onTestFinished, test } from 'vitest';
import { bundle } from '../support/bundle.ts';
import { freeAddress, open, tempFolder } from '../support/open-cluster/members.ts';

const secondCopy = join(await bundle(['src/cluster/index.ts']), 'src/cluster/index.mjs');

const member = async () => ({
  data: join(tempFolder(), 'data'),
  members: `a=${await freeAddress()}`,
});
const byThisProcess = (code: string, what: string) => ({
  code,
  message: expect.stringMatching(
    `^this process already has the ${what},.*platforms.md#hot-reload$`,
  ),
});

test('a second openCluster is told that this process has the folder, by any path', async () => {
  const first = await member();
  const cluster = await open(first);
  const [link, members] = [join(tempFolder(), 'link'), `a=${await freeAddress()}`];
  symlinkSync(first.data, link);
  await expect(openCluster({ data: link, members })).rejects.toMatchObject(
    byThisProcess('ERR_STORE_LOCKED', `data directory ${link}`),
  );
  // The refused call must not have ended the claim of the first one.
  await expect(openCluster(first)).rejects.toMatchObject(
    byThisProcess('ERR_TRANSPORT', `data directory ${first.data}`),
  );
  await cluster.keys('flags').set('beta', true);
});

test.each(['members', 'http'] as const)(
  'a second openCluster is told that this process has the port in %s',
  async (name) => {
    const first = { ...(await member()), http: await freeAddress() };
    await open(first);
    await expect(openCluster({ ...(await member()), [name]: first[name] })).rejects.toMatchObject(
      byThisProcess('ERR_TRANSPORT', `port ${first[name].split(':')[1]}`),
    );
  },
);

test('a second evaluation of the package knows that this process has the folder', async () => {
  const options = await member();
  await open(options);
  const copy = await import(pathToFileURL(secondCopy).href);
  expect(copy.openCluster).not.toBe(openCluster);
  await expect(copy.openCluster(options)).rejects.toMatchObject(
    byThisProcess('ERR_TRANSPORT', `data directory ${options.data}`),
  );
});

test('of several calls of openCluster at once, one opens and the others name it', async () => {
  const options = await member();
  const results = await Promise.allSettled([open(options), open(options), open(options)]);
  const refused = { reason: byThisProcess('ERR_TRANSPORT', `data directory ${options.data}`) };
  expect(results).toMatchObject([{ status: 'fulfilled' }, refused, refused]);
});

test('the refusal of a folder that something else has names the option shared', async () => {
  const options = await member();
  await (await open(options)).close();
  const holder = await FileStorage.open(options.data);
  onTestFinished(() => holder.close());
  const refused = {
    reason: { code: 'ERR_STORE_LOCKED', message: expect.stringMatching(/another process.*shared/) },
  };
  const results = await Promise.allSettled([openCluster(options), openCluster(options)]);
  expect(results).toMatchObject([refused, refused]);
});

test('the refusal of a port that something else has names the option shared', async () => {
  const options = await member();
  await (await open(options)).close();
  const server = createServer().listen(Number(options.members.split(':')[1]), '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  await expect(openCluster(options)).rejects.toThrow(/Stop the process.*option shared: true/);
});

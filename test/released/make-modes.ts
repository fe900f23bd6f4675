// Writes a defined machine in each mode with the build of 0.8.0, the last that logs commands. Each
// of `legacy`, `transactional` and `strict` has timers, messages and a command that threw, in:
// - `log`: a member without a snapshot
// - `mixed`: a member with a snapshot and a log after it
// - `closed`: a member that has all in a snapshot
// - `backups`: a backup with a log archive
// `bare` has the first two for a bare `RaftNode`.
// tsx --tsconfig tsconfig.dev.json test/released/make-modes.ts BUILD FOLDER
// modes-2510727.tar.gz has them without the files `spare`.
import assert from 'node:assert';
import { cpSync, mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { findAddresses } from '../../bench/processes/addresses.ts';
import { importFrom } from '../../tools/upgrade/builds.ts';
import { bankOf, DAY_MS, MODES, openBareNode } from './modes.ts';
import { textOf } from './stores.ts';

const [, , build = '', root = ''] = process.argv;
const library = await importFrom<typeof import('coxswain')>(build, '.');
const { openCluster } = await importFrom<typeof import('coxswain/cluster')>(build, 'cluster');
const members = `a=${(await findAddresses(1))[0]}`;
const expected = {};

async function until(isDone) {
  while (!(await isDone())) await setTimeout(10);
}

async function pay(bank, code) {
  await bank.open(`user ${code}`);
  await bank.pay({ code, to: 'bob' });
  await until(async () => (await bank.notes()).includes(`soon ${code}`));
  await assert.rejects(bank.pay({ code: -code, to: 'nobody' }), /no account/);
}

/** Each round leaves a finished message, a dead one and a waiting one. */
async function send(cluster, round) {
  const { bank } = cluster.machines;
  await bank.send({ name: 'mail', text: `good ${round}` });
  await bank.send({ name: 'mail', text: `bad ${round}` });
  const id = await bank.send({ name: 'letter', text: `waiting ${round}` });
  await until(async () => (await bank.notes()).includes(`sent good ${round}`));
  await until(async () => {
    for await (const { input } of cluster.deadMessages('bank').list()) {
      if (input === `bad ${round}`) return true;
    }
  });
  return id;
}

async function store(folder, name, bank, more = {}) {
  const [from, to] = [join(root, folder, 'closed'), join(root, folder, name)];
  cpSync(from, to, { recursive: true });
  assert.equal(readdirSync(join(to, 'snapshots')).length === 0, name === 'log');
  expected[`${folder}/${name}`] = { state: textOf(await bank.all()), ...structuredClone(more) };
}

async function fill(mode, options, run) {
  const cluster = await openCluster({
    name: 'bank',
    members,
    machines: { bank: bankOf(library, mode) },
    ...options,
  });
  cluster.consume('bank', 'mail', (text) => {
    if (text.startsWith('bad')) throw new library.FinalError('no such address');
    return 'sent';
  });
  const ids = [];
  await run(cluster, ids, async (round) => {
    await pay(cluster.machines.bank, round);
    ids.push(await send(cluster, round));
  });
  await cluster.close();
}

for (const mode of Object.keys(MODES)) {
  await fill(mode, { data: join(root, mode, 'closed') }, async (cluster, ids, write) => {
    await write(1);
    await store(mode, 'log', cluster.machines.bank, { ids });
    await cluster.node.takeSnapshot();
    await write(2);
    await store(mode, 'mixed', cluster.machines.bank, { ids });
  });
  expected[`${mode}/closed`] = expected[`${mode}/mixed`];

  const [data, folder] = [join(root, mode, 'archived'), join(root, mode, 'backups')];
  mkdirSync(folder);
  const backups = { folder, everyMs: DAY_MS, keep: 1, logEveryMs: 1000 };
  await fill(mode, { data, backups }, async (cluster, ids, write) => {
    await until(() => readdirSync(folder).some((name) => name.endsWith('.backup')));
    for (const round of [1, 2]) await write(round);
    expected[`${mode}/backups`] = { state: textOf(await cluster.machines.bank.all()), ids };
  });
  rmSync(data, { recursive: true });
}

const data = join(root, 'bare', 'closed');
const { bank, node } = await openBareNode(library, await importFrom(build, 'file'), data);
await pay(bank, 1);
await store('bare', 'log', bank);
await node.takeSnapshot();
await pay(bank, 2);
await store('bare', 'mixed', bank);
await node.close();
rmSync(data, { recursive: true });
writeFileSync(join(root, 'expected.json'), JSON.stringify({ madeMs: Date.now(), ...expected }));

// Writes refusals-2510727.json.gz: logs in which the commands of every version of the keys meet
// every version, with the results and digests that a release gives them. A command that came too
// early was refused, or had another effect, and must replay in the same way.
// tsx --tsconfig tsconfig.dev.json test/released/make-refusals.ts CHECKOUT
import { writeFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { gzipSync } from 'node:zlib';
import { applyEntry, rulesOf } from './refusals.ts';

const [, , checkout = ''] = process.argv;
const source = (path) => import(resolve(checkout, 'src', path));
const library = await source('index.ts');
const { KvMachine } = await source('kv/index.ts');
const { encodeVersions } = await source('versions/index.ts');
const { ClusterMachine } = await source('cluster/machines/core/cluster-machine.ts');
const { packWrite } = await source('kv/commands/write-batch.ts');
const checksum = await (await source('lib/checksum.ts')).loadChecksum();

const codec = library.msgpack();
const START_MS = Date.UTC(2027, 0, 1);
const namespace = 'shop';
const json = (value) => ({
  content: Buffer.from(JSON.stringify(value)),
  contentType: 'application/json',
});
const logs = [];

/** The time of day is an hour ahead of log time, and each version has a new leader. */
function beginLog(name, machine) {
  const entries = [];
  logs.push({ name, entries });
  const log = { machine, version: 1, timeMs: START_MS };
  log.add = async (command, afterMs = 10) => {
    log.timeMs += afterMs;
    const { timeMs, version: term } = log;
    const index = entries.length + 1;
    const context = { index, term, timeMs, wallMs: timeMs + 3_600_000, machineVersion: term };
    const bytes = command && Buffer.from(codec.encode(command));
    const outcome = await applyEntry(machine, bytes && codec.decode(Buffer.from(bytes)), context);
    entries.push({ command: bytes?.toString('base64'), context, outcome });
    return index;
  };
  log.write = (write, more) =>
    log.add({ type: 'write', writes: [{ namespace, ...write }], ...more });
  return log;
}

/** A version that another site has written, `aheadMs` after the present log time. */
async function versionFromUs({ timeMs, version }, key, aheadMs = 0) {
  const us = await KvMachine.create({ site: `us@${version}` });
  const context = { index: 1, term: 1, timeMs: timeMs + aheadMs, machineVersion: 2 };
  us.apply({ type: 'write', writes: [{ namespace, key, ...json({ us: 1 }) }] }, context);
  return us.siteLog.latest(namespace, key);
}

async function logWrites({ add, machine, version, write }) {
  const at = (key) => ({ key: `${key} ${version}`, ...json({ version }) });
  await write(at('plain'));
  await write({ ...at('plain'), misspelt: true });
  await write({ ...at('own author'), by: 'ann' });
  await write({ ...at('own labels'), labels: { own: 'label' } });
  await write({ ...at('brief'), keepMs: 50 });
  await write({ key: 'never written', delete: true, ifExists: true });
  await write(at('plain'), { ifUnchanged: { namespace, prefix: 'plain', revision: 0 } });
  await write(at('plain'), {
    ifUnchanged: { namespace, prefix: 'none', revision: machine.revision },
  });
  await write(at('lineage'), { lineage: { splits: 0 }, isExpiry: true });
  await write(at('locked'), { conditions: [{ lock: 'free', token: 1 }] });
  const { content, key } = at('other form');
  await add([namespace, key, content, 0]);
  const packed = Buffer.alloc(99);
  const writes = packed.subarray(0, packWrite(packed, 0, { key, content }));
  await add({ type: 'batch', namespace, writes });
  await add([writes, namespace, undefined, 'ann']);
  const transaction = { type: 'write', writes: [{ namespace, key }] };
  await add({ type: 'compose', transaction, contents: [{ write: 0, parts: [content] }] });
  const bytes = codec.encode({ type: 'write', writes: [{ namespace, ...at('chunked') }] });
  await add({ type: 'chunk', id: key, length: bytes.length, offset: 0, bytes });
  await add(undefined, 100);
}

async function logLeases({ add, version, write }) {
  const lease = await add({ type: 'grant', ttlMs: 1000 });
  await write({ key: 'leased', ...json({ version }), lease });
  await write({ key: 'leased number', ...json(version), lease });
  await write({ key: 'leased', ...json({ again: true }), keepsLease: true });
  await add({ type: 'renew', leases: [lease] });
  await add({ type: 'renew', lease, leases: [lease] });
  await add({ type: 'acquire', lock: `lock ${version}`, claim: 'c', ttlMs: 1000 });
  await add({ type: 'evict', lock: `lock ${version}` });
  await add(undefined, 2000);
  // The next leader extends this lease.
  await add({ type: 'grant', ttlMs: 600_000 });
}

async function logReceived(log) {
  const { add, machine, write } = log;
  const receive = async (name, received, more = {}, change = (version) => version, aheadMs = 0) => {
    const key = `${name} ${log.version}`;
    await write({ key, ...json({ eu: 1 }) });
    const version = change(await versionFromUs(log, key, aheadMs));
    await write({ key, received: { version, seen: machine.revision, ...received }, ...more });
  };
  await receive('source', { take: 'source' });
  await receive('replaced', { take: 'source', replaces: true });
  await receive('settled', { take: 'source' }, {}, (version) => ({ ...version, settled: true }));
  await receive('target', { take: 'target' }, { labels: { new: 'label' } });
  await receive('merged', { take: 'merged' }, json({}), undefined, 30_000);
  await receive('merged', { take: 'merged' }, json({}), undefined, 3_630_000);
  await receive('far ahead', { take: 'source' }, {}, undefined, 9_000_000);
  const taken = {
    versions: encodeVersions([await versionFromUs(log, `taken ${log.version}`)], checksum),
    seen: [0],
  };
  await add({ type: 'write', writes: [], taken });

  const { site } = machine.siteLog;
  const since = machine.revision;
  const others = Array.from({ length: 40 }, (_, at) => `another-site-${at}@1:1*`);
  const labels = { 'merge-of': [`${site}:${since + 1}*`, ...others].join(' ') };
  await receive('long merge', { take: 'merged' }, { ...json({}), labels });
  await add({ type: 'epoch', from: site, epoch: `e${log.version}`, since, cluster: '' });
}

async function logUpkeep({ add, machine, version }) {
  const configure = (settings, more) => add({ type: 'configure', settings, ...more });
  await configure({ keepVersions: 20 + version });
  await configure({ keepVersions: 10 }, { adopts: version - 2 });
  await configure({ maxBytes: 2 ** 30 + version });
  await configure({}, { lineage: { seed: 'seed' } });
  await configure({ site: `eu@s${version}` });
  await configure({ site: 'eu@1' });
  await add({ type: 'restamp', from: machine.siteLog.site, epoch: `r${version}` });
  await add({ type: 'forget', revision: 1, known: {} });
  await add({ type: 'forget', revision: 1, known: {}, caps: [] });
  await add({ type: 'skip', to: machine.revision + 10 });
  await add({ type: 'birth', id: `id${version}`, replaces: machine.birth });
}

/** These commands are long, so they are logged only around the versions that allow them. */
async function logLongCommands({ add, version, write }) {
  const many = (count, prefix, more) =>
    Array.from({ length: count }, (_, at) => ({
      key: prefix + at,
      content: Buffer.of(1),
      ...more,
    }));
  if (version <= 3) await add({ type: 'write', writes: many(1025, 's', { namespace: '.sync' }) });
  if (version === 6) {
    await write({
      namespace: 'shop.conflicts',
      key: 'k',
      content: Buffer.alloc(4 * 1024 ** 2 + 1),
    });
  }
  if (version !== 7 && version !== 8) return;
  const lease = await add({ type: 'grant', ttlMs: 1000 });
  for (const prefix of 'abcde') {
    await add({ type: 'write', writes: many(820, prefix, { namespace: 'many', lease }) });
  }
  await add({ type: 'revoke', lease });
}

async function logMachines(version) {
  const definitions = rulesOf(library);
  const log = beginLog(
    `machines at ${version}`,
    new ClusterMachine(await KvMachine.create(), definitions),
  );
  log.version = version;
  const { add } = log;
  const machine = 'rules';
  const call = (name, input, since = 1) =>
    add({ type: 'machine', machine, call: [name, since, input] });
  const lease = { consumer: 'c', leaseMs: 5000 };
  const exchange = (sequence, more) =>
    call('', { type: 'exchange', name: 'mail', ...lease, sequence, ended: [], room: 1, ...more });
  await add({ type: 'raise-machines', versions: [[machine, 1]] });
  for (const name of ['draw', 'addIndex', 'count', 'nestedWrite', 'duplicate', 'mixedBound']) {
    await call(name);
  }
  for (const index of ['code', 'city']) await call('list', index);
  for (const index of [['a', 'b'], { fields: ['a'], nulls: 'last' }]) await call('index', index);
  await call('cursor');
  await call('cursor', abridgedCursor);
  await call('send', 'now');
  await exchange(1);
  await add({ type: 'keep-lease', machine, ...lease });
  await exchange(2, { room: 0 });
  await exchange(1, { consumer: 'd', kept: [['c', log.timeMs + 60_000]] });
  await exchange(3, { ended: [[1, 1, 'done', 'sent']], isPartial: true });
  await call('sendLater', 'before a query');
  await call('size', undefined, 0);
  await call('sendLater', 'later');
  for (const isHeld of [true, false]) {
    await add({ type: 'hold-timers', machine, isHeld });
    await add(undefined);
  }
  await add({ type: 'check-machines', voters: ['a'], leader: 'a', digests: [] });
  await add({ type: 'purge' });
  await add({ type: 'resume-machine', machine, pause: 1, isActivated: false });
  await call('all');
  for (const next of [1, 2]) {
    await add({ type: 'raise-machines', versions: [['forgetful', next]] });
    await add({ type: 'machine', machine: 'forgetful', call: ['all', 1, undefined] });
  }
}

const { commands } = library.partsOf(rulesOf(library).get('rules'));
const [, abridgedCursor] = commands.cursor();
const keys = beginLog('keys', await KvMachine.create({ site: 'eu@1' }));
for (; keys.version <= keys.machine.version; keys.version++) {
  for (const part of [logWrites, logLeases, logReceived, logUpkeep, logLongCommands])
    await part(keys);
  await logMachines(keys.version);
}
const path = new URL('refusals-2510727.json.gz', import.meta.url);
writeFileSync(path, gzipSync(JSON.stringify(logs), { level: 9 }));

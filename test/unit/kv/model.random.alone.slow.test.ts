// Gives the same random commands to a KvMachine and to one on the model, whose versions are plain
// objects. Results, answers, history hashes and digests must be equal under every machine version.
import { Readable } from 'node:stream';
import { isDeepStrictEqual } from 'node:util';
import { expect, test, vi } from 'vitest';
import { KvMachine } from '../../../src/kv/machine/kv-machine.ts';
import { Random } from '../../../src/testkit/simulator/plan/random.ts';
import { howMany } from '../../support/how-many.ts';
import { TestMachine } from '../../support/kv/machine.ts';
import { RandomCommands } from '../../support/kv/random-commands.ts';

const STATE = '../../../src/kv/state';
vi.resetModules();
vi.doMock(`${STATE}/kv-state.ts`, () => import('../../support/kv/model/kv-state.ts'));
vi.doMock(`${STATE}/kv-snapshot.ts`, () => import('../../support/kv/model/kv-snapshot.ts'));
const { KvMachine: ModelMachine } = await import('../../../src/kv/machine/kv-machine.ts');

/** Leaves out undefined fields and the class of bytes, which a snapshot does not keep. */
function plain(value: unknown): unknown {
  if (value instanceof Uint8Array) return Buffer.from(value).toString('latin1');
  if (Array.isArray(value)) return value.map(plain);
  if (typeof value !== 'object' || value === null) return value;
  const fields = Object.entries(value).filter(([, field]) => field !== undefined);
  return Object.fromEntries(fields.map(([name, field]) => [name, plain(field)]));
}

function expectSame(sites: readonly TestMachine[], what: string, call) {
  const [real, model] = sites.map((site) => {
    try {
      return plain(call(site));
    } catch (error) {
      if (error.code !== 'ERR_COMPACTED') throw error;
      return error.message;
    }
  });
  if (!isDeepStrictEqual(real, model)) expect(real, what).toEqual(model);
  return real;
}

function expectSameReads(sites, draw, name, what: string): void {
  const revision = Math.max(0, sites[0].machine.revision - draw.integer(0, 110));
  const list = { type: 'list', namespace: name.namespace, prefix: '', limit: 8 };
  for (const read of [
    ({ machine }) => machine.query({ type: 'history', ...name, limit: 20 }),
    ({ machine }) => machine.query({ type: 'get', ...name, revision }),
    ({ machine }) => machine.query({ ...list, after: name.key, revision }),
    ({ machine }) => machine.changeAfter(revision, { name: 'app/k', isPrefix: true }),
    ({ machine }) => machine.changeAfter(revision, { name: `app/${name.key}`, isPrefix: false }),
    ({ machine }) => [machine.siteLog.markAt(revision), machine.lastDeletionBeyond(2)],
    ({ machine }) => [...machine.siteLog.behind(name.namespace, name.key)],
  ]) {
    expectSame(sites, what, read);
  }
}

test('the model is another state than the real one', async () => {
  const [real, model] = [await KvMachine.create(), await ModelMachine.create()];
  const isCached = (machine) => {
    new TestMachine(machine).set('a', '1');
    const first = machine.siteLog.latest('n', 'a');
    return machine.siteLog.latest('n', 'a') === first;
  };
  expect([isCached(real), isCached(model)]).toEqual([false, true]);
});

const VERSIONS = [8, 1, 6, 7, 2, 3, 4, 5];
const STEPS = howMany(800, 2400);
const runs = Array.from({ length: howMany(3, 16) }, (_, seed) => [VERSIONS[seed % 8], seed]);
runs.push([14, 0], [15, 0]);

test.each(runs)('machine version %i agrees with the model: seed %i', async (version, seed) => {
  const draw = new Random(seed, 'model');
  // The rules of versions 13 and 14 apply only to named sites.
  const site = version >= 13 ? 'eu@1' : draw.pick(['eu@1', 'local@1']);
  const settings = { site, keepRevisions: 100, keepVersions: 3, keepBytes: 300_000 };
  const machines = [await KvMachine.create(settings), await ModelMachine.create(settings)];
  const sites = machines.map((machine) => new TestMachine(machine, version));
  const commands = await RandomCommands.create(draw, sites[0]);
  let snapshots: Iterable<Uint8Array>[] = [];
  let accepted = 0;
  for (let step = 1; step <= STEPS; step++) {
    const what = `step ${step}`;
    const timeMs = 1_000_000 + (step >> 1);
    const wallMs = timeMs + (draw.chance(0.01) ? draw.pick([-50, 0.5]) : 0);
    for (const each of sites) Object.assign(each, { timeMs, wallMs, term: 1 + (step >> 9) });
    let command = commands.next();
    // The frozen model cannot skip revisions.
    while (command.type === 'skip') command = commands.next();
    const result = expectSame(sites, what, (each) => each.apply(structuredCopy(command)));
    if (result.ok) accepted++;
    if (result.ok && result.lease !== undefined) commands.noteLease(result.lease);
    if (step % 20 === 0) for (const each of sites) each.tick();
    expectSame(sites, what, ({ machine }) => [machine.digest(), machine.nextDeadlineMs()]);
    if (step % 15 === 0) expectSameReads(sites, draw, commands.name(), what);
    // Both machines go back to the model's snapshot, which is only read long after it was
    // taken. The model has no rows, so from version 8 on each reads its own.
    if (step % 800 === 400) snapshots = machines.map((machine) => machine.snapshot());
    if (step % 800 === 400 && version < 8) snapshots[0] = machines[1].snapshot();
    if (step % 800 !== 700) continue;
    for (const [at, machine] of machines.entries()) {
      await machine.restore(Readable.from(snapshots[at]));
    }
  }
  expect(accepted).toBeGreaterThan(STEPS / 2);
});

/** A machine may keep or change parts of a command, so each gets its own. Bytes are shared. */
function structuredCopy(value) {
  if (Array.isArray(value)) return value.map(structuredCopy);
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return value;
  return Object.fromEntries(Object.entries(value).map(([key, at]) => [key, structuredCopy(at)]));
}

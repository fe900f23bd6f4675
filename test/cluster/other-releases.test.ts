// Machines from another release of this library. The project `two-copies` in vitest.config.ts
// covers two copies of the same release.
import { readFileSync } from 'node:fs';
import { defineMachine, partsOf } from 'coxswain';
import { openCluster } from 'coxswain/cluster';
import { expect, test } from 'vitest';
import { DEFINITION } from '../../src/machines/index.ts';
import { releasing } from '../support/cluster/releasing.ts';

const { version } = JSON.parse(readFileSync('package.json', 'utf8'));
const parts = { state: () => ({ n: 0 }), commands: { add: (state) => ++state.n } };
const Counter = defineMachine(parts);
const from = (release) => ({ ...Counter, [DEFINITION]: { ...Counter[DEFINITION], release } });

test.each([
  [undefined, '0.8.0 or older'],
  [`${version}-next`, `${version}-next`],
])('a machine that names the release %s is refused, with the step', async (release, shown) => {
  const other = from(release);
  const words = `was defined with coxswain ${shown}, but is used with ${version}.`;
  for (const options of [{ data: ':memory:' }, { urls: 'http://127.0.0.1:1' }]) {
    const error = await openCluster({ ...options, machines: { box: other } }).catch((it) => it);
    expect(error.code).toBe('ERR_INVALID_OPTION');
    expect(error.message).toContain(`machines.box ${words}`);
    expect(error.message).toContain('npm dedupe');
  }
  expect(() => defineMachine({ ...parts, version: 2, previous: other })).toThrow(words);
  expect(() => partsOf(other)).toThrow(words);
});

test('a machine runs if it names this release, or if a wrapper hides its definition', async () => {
  const { [DEFINITION]: _, ...wrapper } = Counter;
  for (const machine of [from(version), wrapper]) {
    const { box, run } = await releasing(machine, { size: 1 });
    expect(await run(box('a').add())).toBe(1);
  }
});

test('a wrapper that hides the definition does not hide the release', async () => {
  const { call, on } = Counter;
  const create = () => Object.assign(Counter.create(), { release: undefined });
  const machines = { box: { call, create, on, version: 1 } };
  await expect(openCluster({ data: ':memory:', machines })).rejects.toThrow('0.8.0 or older');
});

test('the comparison that a member of 0.8.0 makes refuses a machine from this release', () => {
  expect(() => Counter[DEFINITION].keysVersion < 17).toThrow('is used with an older release');
});

// A real process is killed with SIGKILL at each step of its healing.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { compiledPathOf } from '../../tools/compile/compile-sources.ts';
import { filesOf, flipText } from '../support/disk/flip.ts';
import { REPOSITORY } from '../support/gates/temp-package.ts';
import { allReady, listOf, open, PATIENTLY } from '../support/open-cluster/members.ts';

test('a member that is killed at any step still heals, and keeps its damaged data', async () => {
  const program = compiledPathOf(join(REPOSITORY, 'test/support/open-cluster/killed-process.ts'));
  const listed = await listOf('abc');
  const optionsOf = (id) => ({ ...listed(id), replaceAfterMs: 1000 });
  const { data } = optionsOf('c');
  let [a, b, c] = await Promise.all([...'abc'].map((id) => open(optionsOf(id))));
  await allReady([a, b, c]);
  let step = 0;
  for (let signal = 'SIGKILL'; signal === 'SIGKILL';) {
    const text = `order-${++step}-`;
    await c.keys('orders').set(`${step}`, text);
    await c.keys('orders').get(`${step}`);
    await c.close();
    const damaged = readFileSync(flipText(data, text));
    const args = [program, JSON.stringify(optionsOf('c')), `${step}`];
    const ended = await once(spawn(process.execPath, args, { stdio: 'inherit' }), 'exit');
    signal = ended[1];
    expect(ended[0] ?? 0).toBe(0);
    c = await open(optionsOf('c'));
    await allReady([c]);
    await expect.poll(() => a.node.status().voters.length, PATIENTLY).toBe(3);
    for (let at = 1; at <= step; at++) {
      expect((await c.keys('orders').get(`${at}`))?.content).toBe(`order-${at}-`);
    }
    const [aside, ...more] = readdirSync(data).filter((name) => name.startsWith('damaged'));
    const isKept = filesOf(join(data, aside)).some((path) => damaged.equals(readFileSync(path)));
    expect([isKept, more], `step ${step}`).toEqual([true, []]);
    rmSync(join(data, aside), { recursive: true });
  }
  expect(step).toBeGreaterThan(12);
});

// The log and the snapshot of a site with lines and a split, as 0.7 writes them.
import { readFileSync } from 'node:fs';
import { Readable } from 'node:stream';
import { msgpack } from 'coxswain';
import { KvMachine } from 'coxswain/kv';
import { expect, test } from 'vitest';

const stored = JSON.parse(readFileSync(new URL('lineage-0.7.json', import.meta.url), 'utf8'));

const OPENERS = {
  snapshot: (machine) => machine.restore(Readable.from([Buffer.from(stored.snapshot, 'base64')])),
  log(machine) {
    for (const { command, context } of msgpack().decode(Buffer.from(stored.entries, 'base64'))) {
      machine.apply(command, context);
    }
  },
};

test.each(Object.entries(OPENERS))('the %s of 0.7 opens with its split', async (_, open) => {
  const machine = await KvMachine.create({ site: 'eu@1' });
  await open(machine);
  const [{ from, since, to }] = machine.siteLog.lineage.splits;
  expect(machine.siteLog.latest('shop', 'k').stamp.ctx).toEqual({ [from]: since, [to]: since + 1 });
  expect(machine.digest()).toBe(stored.digest);
});

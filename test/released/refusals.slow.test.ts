// The logs that 0.8.0 has written with make-refusals.ts. A refusal is a logged result, so this file
// fails if a check of `KV_SINCE` that old entries need is removed.
import { readFileSync } from 'node:fs';
import { gunzipSync } from 'node:zlib';
import * as library from 'coxswain';
import { KvMachine } from 'coxswain/kv';
import { expect, test } from 'vitest';
import { msgpack } from '../../src/formats/index.ts';
import { ClusterMachine } from '../../src/machines/hosting/core/cluster-machine.ts';
import { applyEntry, rulesOf } from './refusals.ts';

const path = new URL('refusals-2510727.json.gz', import.meta.url);
const logs = JSON.parse(String(gunzipSync(readFileSync(path))));
const codec = msgpack();

test.each(logs)('the log of $name replays with its results and digests', async (log) => {
  const machine =
    log.name === 'keys'
      ? await KvMachine.create({ site: 'eu@1' })
      : new ClusterMachine(await KvMachine.create(), rulesOf(library), {
          replayEditedCommands: true,
        });
  for (const { command, context, outcome } of log.entries) {
    const decoded = command && codec.decode(Buffer.from(command, 'base64'));
    const where = `entry ${context.index}, at version ${context.machineVersion}`;
    expect(await applyEntry(machine, decoded, context), where).toEqual(outcome);
  }
});

// No error and no log line quotes a stored value.
import { inspect } from 'node:util';
import { byteValues, jsonValues, KeyIndex } from 'coxswain/kv';
import { flagSchema } from 'coxswain/openfeature';
import * as v from 'valibot';
import { expect, onTestFinished, test, vi } from 'vitest';
import { z } from 'zod';
import { onManualClock } from '../support/open-cluster/members.ts';

const SECRET = 'hunter2';
const quoting = (value) => {
  throw new RangeError(`cannot use ${value}`);
};
const byHand = (validate) => ({ '~standard': { version: 1, vendor: 'own', validate } });
const digits = v.pipe(v.string(), v.regex(/^\d+$/));
const shown = (error) => inspect(error, { depth: 9 }) + JSON.stringify(error);

async function stored(text = JSON.stringify(SECRET)) {
  const world = await onManualClock();
  const { cluster, settled } = world;
  await settled(cluster.keys('secrets', { codec: byteValues() }).set('key', Buffer.from(text)));
  return { ...world, failure: (call) => settled(call.catch((error) => error)) };
}

test.each([
  ['valibot', { schema: digits }, 'value: breaks the rule regex (expected /^\\d+$/)'],
  ['zod', { schema: z.number() }, 'value: breaks the rule invalid_type (expected number)'],
  [
    'a refinement',
    { schema: z.string().refine(() => false, { error: ({ input }) => input }) },
    'custom',
  ],
  ['a flag', { schema: flagSchema(digits) }, 'breaks the rule regex'],
  [
    'another library',
    { schema: byHand((message) => ({ issues: [{ message }] })) },
    'value: is refused',
  ],
  ['a schema that throws', { schema: byHand(quoting) }, 'it threw RangeError'],
  [
    'a schema that rejects',
    { schema: byHand(async (value) => quoting(value)) },
    'it threw RangeError',
  ],
  [
    'a codec',
    { codec: { ...jsonValues(), decode: (bytes) => quoting(Buffer.from(bytes)) } },
    'RangeError',
  ],
  ['the JSON parser', {}, 'it is not JSON', SECRET],
])(
  'what %s says about a stored value is only in the field original',
  async (_, options, rule, text) => {
    const { cluster, failure, lines, settled } = await stored(text);
    const keys = cluster.keys('secrets', options);
    const live = await settled(cluster.live('secrets', options));
    const errors = [
      await failure(keys.get('key')),
      await failure(cluster.transaction((tx) => tx.get(keys, 'key'))),
      (await settled(keys.history('key')))[0].error,
      live.state.ignored.key,
      ...(options.schema ? [await failure(keys.rollback('key', 1))] : []),
    ];
    for (const error of errors) {
      expect(error.message).toContain('secrets/key');
      expect(error.message).toContain(rule);
      expect(shown(error)).not.toContain(SECRET);
      expect(error.original).toBeDefined();
    }
    expect(lines.join()).toContain('secrets/key');
    expect(lines.join()).not.toContain(SECRET);
  },
);

test("a refused write has the schema's message, unless that quotes the value", async () => {
  const { cluster, failure } = await stored();
  const messageOf = async (schema) =>
    (await failure(cluster.keys('secrets', { schema }).set('key', SECRET))).message;
  expect(await messageOf(digits)).not.toContain(SECRET);
  expect(await messageOf(v.number('needs a number'))).toContain('needs a number');
});

test('an index logs the key for which terms has thrown, and not the message', async () => {
  const { cluster, settled } = await stored();
  const warn = vi.spyOn(process, 'emitWarning').mockReturnValue();
  onTestFinished(() => warn.mockRestore());
  (await settled(KeyIndex.open(cluster.keys('secrets'), { terms: quoting }))).close();
  expect(warn.mock.calls.join()).toContain("the key 'key' cannot be indexed");
  expect(warn.mock.calls.join()).not.toContain(SECRET);
});

// The remedies for a cluster in "When a confirmed write can be lost" of docs/limits.md. Where the
// loss can be shown, each test also runs its fault without the remedy.
import { expect, test } from 'vitest';
import { codeOf, filesIn, keysOf, withHosts } from '../support/cluster/hosts.ts';

/** The leader and `one` have the write `last`, and `other` is down and lacks it. */
async function writeToTwo({ leader, other }) {
  other.kill();
  await keysOf(leader).set('last', 'the last order');
}

/** Lets the followers try without the leader. Returns their answer, and that after its return. */
async function readBack({ leader, one, other, until, world }) {
  const read = () => keysOf(other).get('last');
  for (const host of [one, other]) host.start();
  await world.wait(15_000);
  const alone = await codeOf(read());
  if (alone === 'done') return [(await read())?.content];
  leader.start();
  await until(() => other.isReady);
  return ['waits', (await read())?.content];
}

test.each([
  ['an older copy of its directory', [undefined]],
  ['an empty directory', ['waits', 'the last order']],
])('after a member has started with %s, a read gives %j', (start, expected) =>
  withHosts({}, async (hosts) => {
    const { leader, one } = hosts;
    const copy = one.disk.image();
    await writeToTwo(hosts);
    for (const host of [leader, one]) host.kill();
    one.replaceDisk(start === 'an empty directory' ? undefined : copy);
    expect(await readBack(hosts)).toEqual(expected);
  }),
);

test.each([
  ['kill', [undefined]],
  ['stop', ['waits', 'the last order']],
])('after %s and damage to the end of a log, a read gives %j', (how, expected) =>
  withHosts({}, async (hosts) => {
    const { leader, one } = hosts;
    await writeToTwo(hosts);
    leader.kill();
    await one[how]();
    const path = filesIn(one, 'segments').find((each) => one.disk.read(each).includes('last'));
    const bytes = one.disk.read(path);
    const at = bytes.indexOf('the last order');
    one.disk.overwrite(path, at, new Uint8Array(bytes.length - at));
    expect(await readBack(hosts)).toEqual(expected);
  }),
);

// Quick elections of real processes, with members of the release d436425 in every role. That
// release is built first, unless EARLIER_BUILD names a built checkout of it.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, test } from 'vitest';
import { buildCommit, REPOSITORY } from '../../tools/upgrade/builds.ts';
import {
  bundleFailoverMember,
  expectLeaseToHold,
  FailoverTrial,
} from '../support/cluster/failover-trial.ts';
import { howMany } from '../support/how-many.ts';
import { Authority } from '../support/tcp/authority.ts';

const program = await bundleFailoverMember();
const tls = new Authority().issue([...'abcde']);
const root = mkdtempSync(join(tmpdir(), 'coxswain-earlier-'));
const given = process.env['EARLIER_BUILD'];
const earlier = given ?? join(root, 'd436425');
beforeAll(() => (given === undefined ? buildCommit('d436425', earlier) : undefined), 600_000);
afterAll(() => rmSync(root, { recursive: true }));

const MIXES = [
  'new new old',
  'old new new',
  'new new new',
  'new old new',
  'new old old',
  'old new old',
  'new new new new old',
  'new old old new new',
].slice(0, howMany(2, 8));

describe.each(MIXES)('with the builds %s, of which the first leads', (mix) => {
  const ages = mix.split(' ');
  const builds = ages.map((age) => (age === 'old' ? earlier : REPOSITORY));
  const start = () => FailoverTrial.start(program, builds, ages.length === 5 ? tls : undefined);
  const newFollowers = ages.slice(1).filter((age) => age === 'new').length;
  const isQuick = ages[0] === 'new' && 2 * newFollowers > ages.length;
  const how = isQuick ? 'without an election timeout' : 'after an election timeout';

  test(`a killed leader is replaced ${how}`, async () => {
    let trial = await start();
    // An old leader never waives its lease, and on a slowed clock that lease outlasts the test.
    const isOld = (id) => ages['abcde'.indexOf(id)] === 'old';
    while (isQuick && [...trial.earlierLeaders].some(isOld)) trial = await start();
    if (isQuick) await trial.stopTimeouts();
    await trial.expectWriteAfterKill();
  });

  test('a leader behind a proxy that refuses serves lease reads, but no stale one', async () => {
    await expectLeaseToHold(start, 'readByLease');
  });

  test('such a leader stops the work of whileLeader before another one commits', async () => {
    await expectLeaseToHold(start, 'lead');
  });

  test('such a leader serves no stale read if lease reads begin after the refusal', async () => {
    await (await start()).expectNoStaleRead();
  });

  test('a follower that is refused by its leader alone changes no term', async () => {
    await (await start()).expectTermToStay();
  });
});

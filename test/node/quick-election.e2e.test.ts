// Quick elections of real processes. test/released/quick-election.long.test.ts has more cases.
import { test } from 'vitest';
import { REPOSITORY } from '../../tools/upgrade/builds.ts';
import {
  bundleFailoverMember,
  expectLeaseToHold,
  FailoverTrial,
} from '../support/cluster/failover-trial.ts';
import { Authority } from '../support/tcp/authority.ts';

const program = await bundleFailoverMember();
const tls = new Authority().issue([...'abcde']);

test('five voters with TLS replace a killed leader without an election timeout', async () => {
  const trial = await FailoverTrial.start(program, Array(5).fill(REPOSITORY), tls);
  await trial.stopTimeouts();
  await trial.expectWriteAfterKill();
});

test('a leader behind a proxy that resets and refuses serves no stale lease read', async () => {
  const start = () => FailoverTrial.start(program, Array(3).fill(REPOSITORY));
  await expectLeaseToHold(start, 'readByLease');
});

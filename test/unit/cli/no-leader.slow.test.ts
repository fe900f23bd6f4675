import { CoxswainError } from 'coxswain';
import { ManualClock } from 'coxswain/testkit';
import { describe, expect, it } from 'vitest';
import { CallBatcher } from '../../../src/client/call-batcher.ts';
import { RemoteCall } from '../../../src/client/remote-call.ts';
import { COMMAND } from '../../../src/http/protocol/index.ts';
import { start } from '../../support/cli.ts';
import { listen, served, until } from '../../support/http/served.ts';

/** Three members, of which only a follower still runs. */
async function withoutMajority() {
  const { cluster, leader, members } = await served({ size: 3, handler: { urls: undefined } });
  const [stopped, id] = cluster.ids.filter((each) => each !== leader.id);
  await Promise.all([cluster.stop(stopped), cluster.stop(leader.id)]);
  const run = (line: string) => start([...line.split(' '), '--url', members[id].url]).ended;
  await until(async () => expect((await run('status')).out).toContain('(none)'));
  return { id, run };
}

describe('without a majority, a command', () => {
  it('that times out says that the member runs, and knows no leader', async () => {
    const { id, run } = await withoutMajority();
    const { complaint } = await run('locks --timeout 1');
    expect(complaint).toContain(`${id} is running, but knows no leader`);
  });

  it('that needs the leader advises to start the members, and not to add a URL', async () => {
    const { run } = await withoutMajority();
    const { complaint } = await run('members transfer');
    expect(complaint).toContain('start the members that are down');
    expect(complaint).not.toContain('--url');
  });

  it("keeps a member's answer, although its last attempt reached nobody", async () => {
    const clock = new ManualClock();
    const call = new RemoteCall(clock, COMMAND, new Uint8Array(), 100);
    const details = { outcome: 'not-applied', retryable: true };
    call.attemptFailed(new CoxswainError('ERR_NO_LEADER', 'no leader is known', details));
    call.attemptFailed(new CoxswainError('ERR_TRANSPORT', 'no answer from b', details));
    call.attemptFailed(new CoxswainError('ERR_TRANSPORT', 'no answer from c', details));
    call.giveUp();
    await expect(call.promise).rejects.toMatchObject({
      code: 'ERR_TIMEOUT',
      outcome: 'not-applied',
      message: expect.stringMatching(/no answer from c; before that, .*: no leader is known$/),
    });
  });

  it('keeps that answer while it tries again to open its session', async () => {
    const clock = new ManualClock();
    const details = { outcome: 'not-applied', retryable: true };
    const cause = new CoxswainError('ERR_TRANSPORT', 'no answer from c', details);
    const failures = [
      new CoxswainError('ERR_NO_LEADER', 'no leader is known', details),
      new CoxswainError('ERR_TIMEOUT', 'no result in time', { ...details, cause }),
    ];
    const openSession = () => new Promise((_, reject) => failures[0] && reject(failures.shift()));
    const batcher = new CallBatcher({ clock, refusalOf() {} }, openSession);
    const failed = batcher.add(new RemoteCall(clock, COMMAND, new Uint8Array(), 100)).catch(String);
    await clock.advance(100);
    expect(await failed).toMatch(/no answer from c; before that, .*: no leader is known$/);
  });

  it('still blames a member that answers nothing', async () => {
    const silent = await listen(() => {});
    const { complaint } = await start(['locks', '--timeout', '1', '--url', silent.url]).ended;
    expect(complaint).toContain(`no answer from ${silent.url}`);
  });
});

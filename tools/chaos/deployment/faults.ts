// The rounds of the drill. A member that is lost is the one to which nginx sends the device.
import { equal } from 'node:assert/strict';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { IDS, type Id } from '../../../examples/25-deployment/local-files.ts';
import { openCluster } from '../../../src/cluster/index.ts';
import { KvClient } from '../../../src/kv/index.ts';
import { type Activities, within } from './activities.ts';
import type { DeployedSite } from './deployed-site.ts';
import { shutDownServers } from './shutdowns.ts';

type Round = (site: DeployedSite, activities: Activities) => Promise<void>;
/** Resolves with the function that ends the loss. */
type Loss = (site: DeployedSite, id: Id) => Promise<() => unknown>;

/** Longer than the TTL of a lock, and than nginx avoids a member. */
const LOSS_MS = 13_000;
const SETUP_MS = 30_000;
const STARTS = 12;

const kill: Loss = async (site, id) => {
  await site.deployment.stop(id, 'SIGKILL');
  return () => site.start(id);
};

const freeze: Loss = async ({ deployment }, id) => {
  deployment.signal(id, 'SIGSTOP');
  return () => deployment.signal(id, 'SIGCONT');
};

const cut: Loss = async (site, id) => {
  await site.cut(id, true);
  return async () => {
    equal((await site.statusOf(id)).leader, undefined, `${id} was not cut off`);
    await site.cut(id, false);
  };
};

function lose(loss: Loss, role: 'follower' | 'leader'): Round {
  return async (site, activities) => {
    const victim = site.memberOfDevice;
    const leader = IDS.find((id) => (id === victim) === (role === 'leader')) as Id;
    if ((await site.statusOf(victim)).leader !== leader) {
      await site.deployment.command(['members', 'transfer', leader]);
      // The workers that know all URLs follow the leader.
      await activities.advance();
    }
    const end = await loss(site, victim);
    await Promise.all([setTimeout(LOSS_MS), activities.advance()]);
    await end();
  };
}

const rollingRestart: Round = async (site) => {
  for (const id of IDS) {
    await site.deployment.stop(id);
    await site.start(id);
  }
};

const lateToken: Round = async (site) => {
  const { credentials, deployment, urls } = site;
  const token = site.addToken(['b', 'c']);
  for (const url of site.memberUrls.slice(1)) {
    await using proposer = site.connect([url], token);
    const keys = new KvClient({ proposer, namespace: 'worker-0' });
    await within(SETUP_MS, `${url} lacks the token`, () =>
      keys.get('count').then(Boolean, () => false),
    );
  }
  const variables = { COXSWAIN_TOKEN_FILE: join(deployment.folder, 'new.token') };
  const found = (error: unknown) => site.find(`a start with the new token: ${error}`);
  for (let count = 0; count < STARTS; count++) {
    const worker = await openCluster({ ...credentials, urls, token });
    await Promise.all([worker.live('worker-0'), worker.keys('new').set('count', count)]).catch(
      found,
    );
    await worker.close();
    await deployment.command(['changes'], variables).catch(found);
  }
  site.addToken(['a'], token);
};

export const deploymentFaults: Readonly<Record<string, Round>> = {
  'rolling-restart': rollingRestart,
  'late-token': lateToken,
  shutdowns: shutDownServers,
  'kill-leader': lose(kill, 'leader'),
  'kill-follower': lose(kill, 'follower'),
  'freeze-leader': lose(freeze, 'leader'),
  'freeze-follower': lose(freeze, 'follower'),
  'cut-leader': lose(cut, 'leader'),
  'cut-follower': lose(cut, 'follower'),
};

// The rounds of clients that call a machine of registers, through a port with lines of JSON.
import { models } from '../../src/testkit/index.ts';
import type { Figures } from './figures.ts';
import { judgeHistory, judgeNumbers } from './judge.ts';
import type { Everything } from './registers.ts';
import { becomes, type Trial } from './rounds.ts';
import type { Site } from './site.ts';
import { Workload } from './workload.ts';

export function registersTrial(site: Site, figures: Figures, seed: number): Trial {
  const workload = new Workload(site, figures, seed);
  return {
    start: (count) => workload.start(count),
    stop: () => workload.stop(),
    isCalm: () => isCalm(site, workload),
    judge: () => judge(site, workload, figures),
  };
}

/** Checks that every member accepts a write and has applied everything before it. */
async function isCalm(site: Site, workload: Workload): Promise<boolean> {
  const key = { name: `calm-${workload.next}`, last: null, calls: 0, unknown: 0 };
  for (const member of site.members) {
    const isWell = async () => {
      const wrote = await workload.write('calm', member, key, false);
      return wrote.outcome === 'ok' && (await workload.read('calm', member, key)).outcome === 'ok';
    };
    if (!(await becomes(site, isWell, () => `${member.id} does not accept a write`))) return false;
  }
  return true;
}

async function judge(site: Site, workload: Workload, figures: Figures): Promise<void> {
  const everything = await agree(site);
  if (everything === undefined) return;
  const wrong = judgeNumbers(workload.fates, everything);
  if (wrong !== undefined) site.find(wrong);
  const { finding, undecided } = await judgeHistory(
    'register',
    workload.history,
    models.register(),
  );
  figures.undecided += undecided;
  if (finding !== undefined) site.find(finding);
  if (site.findings.length > 0) return;
  workload.forget();
  const command = { type: 'forget', below: workload.next } as const;
  const forget = async () => {
    const fate = await site.members[0]?.calls.ask({ type: 'propose', command });
    return fate?.outcome === 'ok';
  };
  await becomes(site, forget, () => 'a command is not accepted');
}

/**
 * Returns the state that all members have. A command with an unknown outcome may still be on its
 * way to some of them.
 */
async function agree(site: Site): Promise<Everything | undefined> {
  let found: readonly (Everything | undefined)[] = [];
  const areEqual = async () => {
    const asking = site.members.map(({ calls }) =>
      calls.ask({ type: 'read', query: { all: true } }),
    );
    found = (await Promise.all(asking)).map(({ output }) => output as Everything | undefined);
    return found.every((each) => each !== undefined && each.hash === found[0]?.hash);
  };
  const show = () => found.map((each) => `${each?.index} ${each?.hash}`).join('; ');
  const isDone = await becomes(site, areEqual, () => `the members are not equal (${show()})`);
  return isDone ? found[0] : undefined;
}

// npm run chaos -- --deployment: takes the deployment of the example through each fault once. Only
// one member is lost at a time, so no call may fail, no lock may move, and no job may run twice.
import { adviceFor } from '../../../examples/25-deployment/local-deployment.ts';
import { IDS } from '../../../examples/25-deployment/local-files.ts';
import { changeSettings } from '../../../src/kv/index.ts';
import { runInFolder } from '../../processes/findings.ts';
import { UsageError } from '../../sim/command.ts';
import { Figures } from '../figures.ts';
import { HttpTrial } from '../http-trial.ts';
import type { Options } from '../options.ts';
import { DeployedSite } from './deployed-site.ts';
import { deploymentFaults } from './faults.ts';
import { Load } from './load.ts';

/** These call through nginx without a pause, and their history must be linearizable. */
const CALLERS = 2;

/** Returns the exit code. The members run the build in dist. */
export function drill(options: Options): Promise<number> {
  const advice = adviceFor('nginx', 'openssl');
  if (advice !== undefined) throw new UsageError(advice);
  return runInFolder('drill', false, async (folder) => {
    const site = await DeployedSite.create(folder);
    await play(site, options).catch((error: Error) => site.find(`${error.stack}`));
    const findings = [...site.findings];
    await site.close();
    return findings;
  });
}

async function play(site: DeployedSite, { families, seed }: Options): Promise<void> {
  const { deployment } = site;
  await Promise.all(IDS.map((id) => site.start(id)));
  await deployment.start('nginx');
  await using admin = site.connect(site.memberUrls);
  // The checker reads the whole history of each key.
  await changeSettings(admin, { keepVersions: 10_000 });
  const figures = new Figures();
  const trial = new HttpTrial(site, figures, seed, 'linearizable');
  const load = new Load(site);
  await load.start();
  await load.activities.advance();
  for (const family of families) {
    site.begin(family);
    figures.struck(family);
    trial.start(CALLERS);
    await deploymentFaults[family]?.(site, load.activities);
    for (const id of IDS) await deployment.ready(id);
    await load.activities.advance();
    await trial.stop();
    figures.rounds++;
    await trial.judge();
  }
  await load.close();
  figures.elections = (await site.statusOf('a')).term;
  for (const line of [...figures.lines(), ...load.activities.lines()]) console.log(line);
}

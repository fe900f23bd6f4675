// Hosts that run a service in several processes, which share one folder.
import assert from 'node:assert/strict';
import { blockWith } from '../guides.ts';
import type { Host } from '../host.ts';
import type { Service } from '../service.ts';

export const nodeCluster: Host = {
  name: 'cluster',
  title: '`node:cluster`',
  async run(project, service) {
    project.copy('cluster');
    await project.install();
    const primary = await service.start('COXSWAIN_SHARED=true node primary.js');
    await reachProcesses(service, 3);
    assert.equal((await service.call()).repeatedRuns, 0);
    const { pid } = await service.until('the holder answers', ({ hasNode }) => hasNode);
    process.kill(pid, 'SIGKILL');
    // Until the primary has noticed, it may hand a connection to the dead worker, and lose it.
    await primary.printed(`worker ${pid} has ended`);
    await reachProcesses(service, 3);
    await service.stop(primary);
  },
};

export const pm2: Host = {
  name: 'pm2',
  title: 'pm2 7, with `reload`',
  async run(project, service) {
    await project.install({ pm2: '^7.0.4' });
    project.write('app.mjs', "import './main.js';");
    const [start, reloadAll = ''] = blockWith('web-service', 'pm2 reload').split('\n');
    // In the foreground, the daemon ends with this command's process group.
    const daemon = await service.start(`COXSWAIN_SHARED=true ${start} --no-daemon`);
    const before = await reachProcesses(service, 4);
    assert.equal((await service.call()).repeatedRuns, 0);
    const reload = project.start(reloadAll);
    while (!reload.hasEnded) await service.call();
    await reload.succeeded();
    const after = await reachProcesses(service, 4);
    assert.equal(new Set([...before, ...after]).size, 8);
    await project.run('pm2 stop all');
    await project.run('pm2 kill');
    await daemon.stop();
    assert.equal(daemon.output.match(/the cluster is closed/g)?.length, 8);
  },
};

/** Waits until `count` processes have answered, and then calls them all at once. */
async function reachProcesses(service: Service, count: number): Promise<ReadonlySet<number>> {
  const pids = new Set<number>();
  await service.until(`${count} processes answer`, ({ pid }) => pids.add(pid).size === count);
  await Promise.all(Array.from({ length: 3 * count }, () => service.call()));
  return pids;
}

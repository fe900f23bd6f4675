// A test cluster with the machine `box`, and the steps of a release.

import { recordingLogger } from '../open-cluster/members.ts';
import { testCluster } from './test-cluster.ts';

export async function releasing(box, options = {}) {
  const { lines, logger } = recordingLogger();
  const news = [];
  const info = (_, message) => void news.push(message);
  const cluster = {
    ...(await testCluster({ machines: { box }, logger: { ...logger, info }, ...options })),
    lines,
  };
  const { clock, members, run } = cluster;
  const member = (id) => members['abcde'.indexOf(id)];
  const start = async (id, next) => {
    const started = await cluster.start(id, { machines: { box: next } });
    await run(started.ready());
  };
  return {
    ...cluster,
    member,
    box: (id) => (id === 'w1' ? cluster.workers[0] : member(id)).machines.box,
    startWith: start,
    async deploy(ids, next) {
      for (const id of ids) {
        await cluster.stop(id);
        await start(id, next);
      }
    },
    async lead(id) {
      const { node } = await cluster.leader();
      if (node.id !== id) await run(node.transferLeadership(id));
      await clock.advance(50);
    },
    leaderId: async () => (await cluster.leader()).node.id,
    said: (words) => cluster.lines.filter((line) => words.test(JSON.stringify(line))),
    /** The same for the level `info`. */
    told: (words) => news.filter((message) => words.test(message)),
    failureOf: (call) =>
      run(
        call.then(
          () => undefined,
          (error) => error,
        ),
      ),
  };
}

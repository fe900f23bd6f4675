// A job that leaves a trace of each run.
export function startJobs(cluster) {
  cluster.every('trace', 200, async (dueAt) => {
    await cluster.machines.tickets.ran(dueAt.getTime());
    await cluster.keys('jobs').set('trace', 'first edition');
  });
}

// Takes a cluster through a write, a watch, a lock and a job, and reports what it has seen.
export async function exercise(cluster) {
  const { tickets } = cluster.machines;
  const { edition, ticket } = await tickets.next(Buffer.from('ada'));
  const notes = cluster.keys('notes');
  const key = `note-${ticket}`;
  const [note, count, job] = await Promise.all([
    nextValue(notes, key, () => notes.set(key, { ticket })),
    countUnderLock(cluster),
    nextValue(cluster.keys('jobs'), 'trace'),
  ]);
  return {
    pid: process.pid,
    hasNode: cluster.node !== undefined,
    ticket,
    owner: Buffer.from(await tickets.owner(ticket)).toString(),
    watched: note.ticket,
    count,
    repeatedRuns: await tickets.repeatedRuns(),
    editions: { machine: edition, job },
  };
}

/** Resolves with the next value of a key. `change` is called once the watch has begun. */
async function nextValue(keys, key, change) {
  for await (const event of keys.watch({ key }, { sendInitialEvents: true })) {
    if (event.isInitial) await change?.();
    else if (event.versions.length > 0) return event.versions[0].content;
  }
  throw new Error(`the watch of ${key} has ended`);
}

/** The write has no condition, so only the lock keeps two callers from getting the same count. */
function countUnderLock(cluster) {
  const counts = cluster.keys('counts');
  return cluster.locks.run('count', async () => {
    const count = ((await counts.get('count'))?.content ?? 0) + 1;
    await counts.set('count', count);
    return count;
  });
}

// One row of the sync bench: three connected sites in this process edit the same objects at once,
// so that nearly every version meets a conflict. The processor time is that of all sites.
import { setTimeout as sleep } from 'node:timers/promises';
import { KvClient } from 'coxswain/kv';
import { type LayoutNetwork, openNetwork } from './layout-network.ts';
import { LayoutSites } from './layout-sites.ts';
import type { EditsResult, EditsSpec } from './row-types.ts';

type Fields = Record<string, number>;

const SITES = 3;
const NAMESPACE = 'bench';
const PAUSE_MS = 10;
const STUCK_MS = 120_000;

export async function measureEdits(spec: EditsSpec): Promise<EditsResult> {
  const network = await openNetwork('memory', SITES);
  const sites = new LayoutSites(network);
  try {
    await sites.connect({ layout: 'mesh', strategies: 'default' });
    await editAll(network, 'warm:', { ...spec, rounds: Math.ceil(spec.rounds / 4) });
    const [bytes, cpu] = [network.bytes(), process.cpuUsage()];
    const fields = await editAll(network, 'user:', spec);
    const { system, user } = process.cpuUsage(cpu);
    const edits = SITES * spec.objects * spec.rounds;
    return {
      cpuUs: (system + user) / edits,
      bytes: (network.bytes() - bytes) / edits,
      kept: fields / edits,
    };
  } finally {
    await sites.close();
    await network.close();
  }
}

/** Each edit adds a field. Returns the number of fields once the sites agree. */
async function editAll(
  { sites }: LayoutNetwork,
  prefix: string,
  { objects, rounds }: EditsSpec,
): Promise<number> {
  const keys = Array.from({ length: objects }, (_, at) => prefix + at);
  const clients = sites.map(
    ({ proposer }) => new KvClient<Fields>({ proposer, namespace: NAMESPACE }),
  );
  for (let round = 0; round < rounds; round++) {
    const edits = clients.flatMap((client, site) => {
      return keys.map((key) => addField(client, key, `field ${round} of ${site}`));
    });
    await Promise.all(edits);
    await sleep(PAUSE_MS);
  }
  const states = () =>
    sites.map(({ machine }) => {
      return JSON.stringify(keys.map((key) => machine.siteLog.latest(NAMESPACE, key)?.stamp.dot));
    });
  for (const untilMs = performance.now() + STUCK_MS; new Set(states()).size > 1;) {
    if (performance.now() > untilMs) throw new Error('the sites do not agree');
    await sleep(PAUSE_MS);
  }
  const values = await Promise.all(keys.map((key) => clients[0]?.get(key)));
  return values.reduce((sum, value) => sum + Object.keys(value?.content ?? {}).length, 0);
}

/** A version from another site may arrive between the read and the write. */
async function addField(client: KvClient<Fields>, key: string, name: string): Promise<void> {
  for (;;) {
    const { content, revision = 0 } = (await client.get(key)) ?? {};
    try {
      await client.set(key, { ...content, [name]: 1 }, { ifRevision: revision });
      return;
    } catch (error) {
      if ((error as { code?: unknown }).code !== 'ERR_CONDITION') throw error;
    }
  }
}

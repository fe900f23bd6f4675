// The rows of the mirror bench: one site in this process pulls from another, in memory.
import { lastWriterWins } from 'coxswain/conflicts';
import { SyncEngine, VersionReceiver } from 'coxswain/sync';
import { watchTurns } from './conflicts-row.ts';
import type { ConflictsResult, FieldVersionsSpec, MirrorRestartSpec } from './row-types.ts';
import { openInMemory, type Site, type Sites } from './sync-sites.ts';

const NAMESPACE = 'bench';
const WAIT = { timeoutMs: 300_000 };

/** Returns the processor time of both sites for one change, in µs, without the write itself. */
export async function measureFieldVersions(spec: FieldVersionsSpec): Promise<{ cpuUs: number }> {
  const { fields, keys, passes, resolver } = spec;
  const sites = await openInMemory();
  const source = await startEngine(sites, sites.source, resolver);
  const mirror = await startEngine(sites, sites.target, resolver);
  let cpuUs = 0;
  for (let pass = -Math.ceil(passes / 2); pass < passes; pass++) {
    await write(sites.source, keys, fields, pass);
    const before = process.cpuUsage();
    await pull(sites, mirror);
    const { system, user } = process.cpuUsage(before);
    if (pass >= 0) cpuUs += system + user;
  }
  await Promise.all([source.close(), mirror.close()]);
  return { cpuUs: cpuUs / keys / passes };
}

export async function measureMirrorRestart({ keys }: MirrorRestartSpec): Promise<ConflictsResult> {
  const sites = await openInMemory();
  await write(sites.source, keys, 2, 0);
  const source = await startEngine(sites, sites.source);
  let mirror = await startEngine(sites, sites.target);
  await pull(sites, mirror);
  await mirror.close();
  globalThis.gc?.();
  const result = await watchTurns(async () => {
    mirror = await startEngine(sites, sites.target);
    await pull(sites, mirror);
  });
  await Promise.all([source.close(), mirror.close()]);
  return result;
}

async function startEngine(
  { address, source, target }: Sites,
  { carrier, machine, name, proposer }: Site,
  resolver: FieldVersionsSpec['resolver'] = 'default',
): Promise<SyncEngine> {
  const chosen = resolver === 'default' ? {} : { resolver: lastWriterWins() };
  const receivers = [new VersionReceiver({ proposer, machine, namespace: NAMESPACE, ...chosen })];
  const peer =
    name === source.name
      ? { site: target.name }
      : { site: source.name, addresses: [address], strategies: [] };
  const engine = new SyncEngine({ proposer, machine, receivers, carrier, peers: [peer] });
  await engine.start();
  return engine;
}

/** Also waits until the mirror has found that it has nothing to send. */
async function pull({ source }: Sites, mirror: SyncEngine): Promise<void> {
  await mirror.tasks.done(mirror.tasks.start(source.name, { direction: 'pull' }).id);
  await mirror.waitFor(source.name, {}, WAIT);
}

async function write({ proposer }: Site, keys: number, fields: number, count: number) {
  const rest = Array.from({ length: fields - 1 }, (_, at) => `"field${at}":"value ${at}"`).join();
  for (let at = 0; at < keys; at++) {
    const content = Buffer.from(`{"count":${count + at},${rest}}`);
    const key = `object:${at}`;
    const writes = [{ namespace: NAMESPACE, key, content, contentType: 'application/json' }];
    await proposer.propose({ type: 'write', writes });
  }
}

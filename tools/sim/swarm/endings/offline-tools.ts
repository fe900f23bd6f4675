// Runs the tools for stopped members on simulated files. Those tools take paths, so the files are
// written to a temporary directory, and the recovered data directory is read back from there.
import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { FileStorage } from '../../../../src/file/index.ts';
import {
  backupFolder,
  machineHistory,
  previewRestore,
  type RestoreTarget,
  recover,
  verify,
} from '../../../../src/maintenance/index.ts';
import { ManualClock } from '../../../../src/testkit/manual-clock.ts';
import { callsOf, machinesOf, readState } from '../application/machines.ts';
import type { NewOrder } from '../application/shop.ts';
import { type ArchivedOrder, type Failure, failureOf, type Restore } from '../history.ts';
import type { Host } from '../world/host.ts';
import { DATA, HostDisk, type Image } from '../world/host-disk.ts';
import { memberOf } from '../world/member-options.ts';
import { World } from '../world/world.ts';

type Recovered = Pick<Restore, 'nextIndex' | 'result'>;

const NAME = 'recovered';
const START_MS = 30_000;

/** Runs `recover`, starts the new cluster, and reads its state. */
export async function recoverFrom(
  world: World,
  sources: readonly Image[],
  target: RestoreTarget = {},
): Promise<Recovered> {
  const image = await inFolders([new Map(), ...sources], async ([to = '', ...from]) => {
    // Half of the seeds read the backups as from an object store.
    const isRemote = sources[0] === world.store.files && world.plan.seed % 2 === 1;
    await recover(isRemote ? backupFolder(from[0] ?? '') : from, to, {
      cluster: NAME,
      ...memberOf('a'),
      ...target,
    });
    return readImage(to);
  });
  return image instanceof Map ? startRecovered(world, image) : { result: image };
}

export function listOrders(archive: Image, from?: number): Promise<ArchivedOrder[] | Failure> {
  return inFolders([archive], async ([folder = '']) => {
    const orders: ArchivedOrder[] = [];
    const records = machineHistory(folder, {
      machine: 'shop',
      command: 'order',
      ...(from !== undefined && { from }),
    });
    for await (const { atMs, changes, index, input } of records) {
      const count = changes.find(({ path }) => path === 'totals/orders');
      orders.push({ id: (input as NewOrder).id, index, atMs, counts: [count?.old, count?.value] });
    }
    return orders;
  });
}

/** Resolves with the first entry that a restore would leave out, by its preview. */
export function firstLeftOut(archive: Image, until: number): Promise<number | undefined | Failure> {
  return inFolders(
    [archive],
    async ([folder = '']) => (await previewRestore(folder, { until })).next?.index,
  );
}

export async function problemsOn(image: Image): Promise<string[]> {
  const system = new HostDisk(image).mount(new ManualClock());
  const { findings } = await verify(() => FileStorage.open(DATA, { system }));
  // Scrubbing does not read the records before the start of the log, which a snapshot covers.
  return findings.flatMap(({ advice, problem }) =>
    advice.startsWith('no data is lost') ? [] : problem,
  );
}

async function startRecovered(old: World, image: Image): Promise<Recovered> {
  const features = (
    ['machine', 'index', 'second-machine', 'hand-written', 'billing'] as const
  ).filter((each) => old.has(each));
  const world = new World(
    { ...old.plan, size: 1, features, events: [] },
    { machinesOf, start() {} },
  );
  const host = world.members[0] as Host;
  world.deployment.name = NAME;
  world.lastingOffsetMs = old.now + old.lastingOffsetMs;
  host.build = old.deployment.build;
  host.replaceDisk(image);
  host.start();
  const read = async (): Promise<Recovered> => {
    await world.until(() => host.isReady, START_MS);
    const cluster = host.process?.cluster;
    if (cluster === undefined) throw new Error(`no start: ${world.history.stops[0]?.message}`);
    const result = await readState(cluster);
    if (!old.has('writes-after-restore')) return { result };
    return { result, nextIndex: await callsOf(cluster).shop?.order({ id: 'new' }) };
  };
  // Unlike a refusal by `recover`, no failure of the new cluster is ever right.
  return world
    .run(read())
    .catch((error) => ({ result: { ...failureOf(error), code: 'UNUSABLE' } }));
}

async function inFolders<T>(
  images: readonly Image[],
  work: (folders: readonly string[]) => Promise<T>,
): Promise<T | Failure> {
  const root = mkdtempSync(join(tmpdir(), 'coxswain-swarm-'));
  try {
    return await work(images.map((image, at) => writeImage(image, join(root, String(at)))));
  } catch (error) {
    const { code, message } = failureOf(error);
    return { code, message: message.replaceAll(root, '') };
  } finally {
    rmSync(root, { recursive: true, force: true });
  }
}

function writeImage(image: Image, folder: string): string {
  mkdirSync(folder);
  for (const [name, bytes] of image) {
    const path = join(folder, name.replace(DATA, ''));
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, bytes);
  }
  return folder;
}

function readImage(folder: string): Image {
  const names = readdirSync(folder, { recursive: true, encoding: 'utf8' });
  // How much of the spare segment was written depends on real time.
  const files = names.filter(
    (name) => !name.endsWith('spare') && statSync(join(folder, name)).isFile(),
  );
  return new Map(files.sort().map((name) => [join(DATA, name), readFileSync(join(folder, name))]));
}

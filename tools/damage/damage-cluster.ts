// Flips each bit that `scope` names in the data directory of one of three members, and checks that
// the cluster ends with all data on all three, without an operator.
//
// A member acts only on what it finds when it reads its directory. So each flip is first examined
// offline, and a real cluster is started once for each different result.
import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { openCluster } from '../../src/cluster/index.ts';
import { readJsonFile } from '../../src/disk/index.ts';
import { silentLogger } from '../../src/host/index.ts';
import { defineMachine } from '../../src/index.ts';
import { verify } from '../../src/maintenance/index.ts';
import { openReadOnly } from '../../src/maintenance/read-only-folder.ts';
import { freePorts } from '../sim/free-ports.ts';
import { type Damage, listDamages, type Scope } from './damages.ts';

export interface ClusterDamageReport {
  readonly flips: number;
  /** The number of different results, and so of clusters that were started. */
  readonly kinds: number;
  readonly findings: readonly string[];
}

const IDS = ['a', 'b', 'c'];
const KEYS = 6;
const WAIT = { timeoutMs: 60_000 };

const counter = defineMachine({
  state: () => ({ count: 0 }),
  commands: { add: (state) => ++state.count },
  queries: { count: (state) => state.count },
});

type Members = readonly { readonly id: string; readonly address: string }[];
type Opened = Awaited<ReturnType<typeof open>>;

export async function damageCluster(scope: Scope): Promise<ClusterDamageReport> {
  const root = mkdtempSync(join(tmpdir(), 'coxswain-damage-'));
  const [original, copy] = [join(root, 'original'), join(root, 'copy')];
  try {
    const ports = await freePorts(IDS.length);
    const members = IDS.map((id, at) => ({ id, address: `127.0.0.1:${ports[at]}` }));
    await withCluster(original, members, fill);
    const folder = join(original, 'c');
    const flips = listDamages(folder, scope).filter(({ isFlip }) => isFlip);
    const kinds = new Map<string, Damage>();
    for (const flip of flips) {
      flip.run(folder);
      kinds.set(await examine(folder, flip), flip);
      flip.run(folder);
    }
    const findings: string[] = [];
    for (const flip of kinds.values()) {
      rmSync(copy, { recursive: true, force: true });
      cpSync(original, copy, { recursive: true });
      flip.run(join(copy, 'c'));
      await withCluster(copy, members, check).catch((error) => {
        findings.push(`${flip.name}: ${String(error)}`);
      });
    }
    return { flips: flips.length, kinds: kinds.size, findings };
  } finally {
    rmSync(root, { recursive: true, force: true });
  }
}

async function examine(folder: string, { path }: Damage): Promise<string> {
  if (!path.endsWith('.json')) {
    const { findings } = await verify(() => openReadOnly(folder));
    // The numbers in the texts about snapshots only repeat the flipped value.
    const problems = findings.map(({ problem }) => problem).join();
    return `${path}: ${path.startsWith('snapshots') ? problems.replace(/\d+/g, '') : problems}`;
  }
  const read = readJsonFile<object>(join(folder, path), 1, Boolean, () => undefined);
  // A flip in the name of the checksum adds a field that nobody reads.
  return `${path}: ${await read.then((value) => Object.keys(value ?? {}).length, String)}`;
}

function open(root: string, id: string, members: Members) {
  return openCluster({
    id,
    members,
    data: join(root, id),
    machines: { counter },
    replaceAfterMs: 1000,
    logger: silentLogger,
  });
}

async function withCluster(
  root: string,
  members: Members,
  use: (all: readonly Opened[]) => Promise<void>,
): Promise<void> {
  const opening = IDS.map((id) => open(root, id, members));
  try {
    const all = await Promise.all(opening);
    await Promise.all(all.map((member) => member.ready(WAIT)));
    await use(all);
  } finally {
    await Promise.allSettled(opening.map(async (member) => (await member).close()));
  }
}

async function fill(all: readonly Opened[]): Promise<void> {
  for (let at = 0; at < KEYS; at++) {
    for (const member of at === KEYS / 2 ? all : []) await member.node?.takeSnapshot();
    await all[0]?.keys('orders').set(`${at}`, `order ${at}`);
    await all[0]?.machines.counter.add();
  }
  await check(all);
}

/** A linearizable read is answered from the member's own state. */
async function check(all: readonly Opened[]): Promise<void> {
  for (const member of all) {
    const count = await member.machines.counter.count();
    if (count !== KEYS) throw new Error(`the count is ${count}`);
    for (let at = 0; at < KEYS; at++) {
      const { content } = (await member.keys('orders').get(`${at}`)) ?? {};
      if (content !== `order ${at}`) throw new Error(`key ${at} has ${String(content)}`);
    }
  }
}

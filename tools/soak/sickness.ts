// Makes one member of a soak test sick. The member has to notice, and the others have to confirm
// writes meanwhile. The sickness lasts until they have, so a slow host causes no finding.
import { existsSync, readdirSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import type { DiskFault } from '../../bench/failover/sick-disk.ts';
import { filesOf, flipAt } from '../../test/support/disk/flip.ts';
import { BACKUPS, type Deployment, memberOf, SLOTS, type Slot } from './deployment.ts';
import type { Sickness } from './journal.ts';
import type { ProcessHealth } from './messages.ts';

const SYMPTOMS: Readonly<Record<DiskFault, string>> = {
  'hung disk': 'store-slow',
  'full disk': 'disk-low',
};

/** Resolves when the member in `slot` is healthy again. */
export function sicken(deployment: Deployment, slot: Slot, sickness: Sickness, durationMs: number) {
  switch (sickness) {
    case 'hung-disk':
      return spoilDisk(deployment, slot, 'hung disk', durationMs);
    case 'full-disk':
      return spoilDisk(deployment, slot, 'full disk', durationMs);
    case 'flip-running':
      return flipWhileRunning(deployment, slot);
    case 'flip-stopped':
      return flipWhileStopped(deployment, slot);
  }
}

async function spoilDisk(deployment: Deployment, slot: Slot, fault: DiskFault, durationMs: number) {
  const heal = deployment.spoilDisk(slot, fault);
  const least = setTimeout(durationMs);
  await deployment.until(`${slot} did not notice its ${fault}`, async () => {
    const { reasons } = await healthOf(deployment, slot);
    if (!reasons.includes(SYMPTOMS[fault])) throw new Error(`its health reasons: [${reasons}]`);
  });
  await Promise.all([least, confirmWrites(deployment, slot, `a ${fault}`)]);
  heal();
}

/** Scrubbing finds the damage. If a regular snapshot replaces the file first, this tries again. */
async function flipWhileRunning(deployment: Deployment, slot: Slot): Promise<void> {
  const before = await healthOf(deployment, slot);
  let damaged = '';
  await deployment.until(`${slot} did not repair a flipped bit`, async () => {
    const isGone = !existsSync(damaged);
    const { damages } = await healthOf(deployment, slot);
    if (isGone && damages > before.damages) return;
    if (isGone) damaged = flipSnapshot(join(deployment.folder, memberOf(slot)));
    throw new Error(`it has found damage ${damages - before.damages} times`);
  });
  await confirmWrites(deployment, slot, 'a flipped bit');
}

/** The member heals from its peers. Then this removes the files of its former store. */
async function flipWhileStopped(deployment: Deployment, slot: Slot): Promise<void> {
  const data = join(deployment.folder, memberOf(slot));
  const backups = join(deployment.folder, BACKUPS);
  await deployment.in(slot).stop();
  const earlier = pathsIn(backups, `${memberOf(slot)}_`);
  flipSnapshot(data);
  await Promise.all([deployment.restart(slot), confirmWrites(deployment, slot, 'a damaged store')]);
  await deployment.until(`${slot} did not become a voter again`, async () => {
    const roles = await deployment.settle();
    const { voters } = await healthOf(deployment, 'a');
    if (voters !== roles.size) throw new Error(`there are ${voters} voters`);
  });
  const aside = pathsIn(data, 'damaged-');
  if (aside.length === 0) throw new Error(`${slot} has started with a damaged snapshot`);
  for (const path of [...aside, ...earlier]) rmSync(path, { recursive: true, force: true });
}

/** Each process that does not depend on the sick member writes to the keys and to both machines. */
async function confirmWrites(deployment: Deployment, sick: Slot, what: string): Promise<void> {
  const confirm = (slot: Slot) =>
    deployment.until(`${slot} could not write while ${sick} had ${what}`, () =>
      deployment.in(slot).ask({ type: 'write' }),
    );
  await Promise.all(SLOTS.filter((slot) => memberOf(slot) !== memberOf(sick)).map(confirm));
}

function healthOf(deployment: Deployment, slot: Slot): Promise<ProcessHealth> {
  return deployment.in(slot).ask({ type: 'health' });
}

/** Damages the newest snapshot, and returns its path. */
function flipSnapshot(data: string): string {
  const whole = filesOf(data, 'snapshots').filter((path) => path.endsWith('.snapshot'));
  const [path] = whole.sort((one, other) => statSync(other).mtimeMs - statSync(one).mtimeMs);
  if (path === undefined) throw new Error(`${data} has no snapshot`);
  flipAt(path, Math.floor(statSync(path).size / 2));
  return path;
}

function pathsIn(folder: string, prefix: string): readonly string[] {
  return readdirSync(folder).flatMap((name) => (name.startsWith(prefix) ? join(folder, name) : []));
}

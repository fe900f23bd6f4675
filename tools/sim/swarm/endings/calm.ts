// After the storm: gives the cluster time to recover and to finish its work, and reads its state.
// Each wait ends as soon as it can, so only a failing seed pays for the limits.
import { parseMarkerName } from '../../../../src/backups/owner-marker.ts';
import { finishBilling } from '../application/billing.ts';
import { callsOf, readState } from '../application/machines.ts';
import type { Order } from '../application/shop.ts';
import { readJobWrites } from '../application/writing-jobs.ts';
import { beyondHealingFromMs } from '../checks/excuses.ts';
import { NEVER, type State, type Turn } from '../history.ts';
import { PREFERRED } from '../plans/plan.ts';
import { BACKUP_EVERY_MS, SCRUB_EVERY_MS } from '../world/member-options.ts';
import type { Sampler } from '../world/sampler.ts';
import type { World } from '../world/world.ts';

const RECOVERY_MS = 90_000;
const HOPELESS_MS = 15_000;
/** A member may look ready for this long after it has lost its leader. */
const NOTICE_MS = 4000;
/** The work counts as stuck after this long without any progress. */
const STUCK_MS = 150_000;
const POLL_MS = 3000;
/** A leader's third transfer to a preferred member waits for 160 s. */
const RETURN_MS = 200_000;
const REST_MS = 20_000;

export async function playCalm(world: World, sampler: Sampler): Promise<void> {
  const { history } = world;
  const startMs = world.now;
  const voters = () => world.leader?.node?.status().voters ?? [];
  const isWhole = () =>
    world.everyone.every(({ isReady }) => isReady) && voters().length === world.members.length;
  const recordCalm = () => {
    history.calm = { startMs, endMs: world.now, last: sampler.take(), voters: voters() };
  };
  world.note('CALM');
  await world.wait(NOTICE_MS);
  const limitMs = beyondHealingFromMs(history) === NEVER ? RECOVERY_MS : HOPELESS_MS;
  await world.until(() => isWhole() && hasResumed(world, startMs), limitMs);
  recordCalm();
  if (!isWhole()) return;
  const isScrubbed = () =>
    world.members.every(({ latentDamage }) => (latentDamage?.scrubbedSinceMs ?? NEVER) === NEVER);
  await world.until(isScrubbed, 4 * SCRUB_EVERY_MS);
  await outliveBackups(world);
  world.idleness++;
  await finishWork(world);
  if (world.has('billing')) await finishBilling(world);
  const tallyVersion = () =>
    world.leader?.process?.backend?.member.machine.find('tally')?.version ?? 0;
  const hasTally = world.has('second-machine');
  if (hasTally) await world.until(() => tallyVersion() >= world.deployment.build.version, STUCK_MS);
  // Without a final state, most checks have nothing to read, so `recovers` must see a relapse.
  if (!(await world.until(isWhole, RECOVERY_MS))) return recordCalm();
  if (hasTally) history.finalTallyVersion = tallyVersion();
  if (world.has('preferred-leaders')) await restNear(world, sampler);
  const states = new Map<string, State>();
  for (const { id, process } of world.everyone) {
    if (process?.cluster !== undefined) states.set(id, await readState(process.cluster));
  }
  const reader = world.leader?.process?.cluster;
  history.jobWritesReadMs = world.now;
  if (world.has('jobs') && reader !== undefined) history.jobWrites = await readJobWrites(reader);
  // Live queries need a moment for the last change.
  await world.wait(POLL_MS);
  history.final = { states, version: world.deployment.build.version };
}

async function restNear(world: World, sampler: Sampler): Promise<void> {
  await world.until(() => PREFERRED.includes(world.leader?.id ?? ''), RETURN_MS);
  const first = sampler.take();
  await world.wait(REST_MS);
  world.history.rest = [first, sampler.take()];
}

function hasResumed(world: World, sinceMs: number): boolean {
  const { history } = world;
  const hasTurn = (kind: Turn['kind']) =>
    history.turns.some((turn) => turn.kind === kind && turn.startMs > sinceMs);
  return (
    history.confirmed('write').some(({ startMs }) => startMs > sinceMs) &&
    (!world.has('locks') || hasTurn('lock')) &&
    (!world.has('jobs') || hasTurn('job'))
  );
}

/** Waits until the backups from before each purge must have expired, and looks for what is left. */
async function outliveBackups(world: World): Promise<void> {
  const { clock, history, store } = world;
  const waitMs = 3.5 * BACKUP_EVERY_MS;
  const due = history.purges.filter(
    ({ backupsUntilMs = NEVER }) => backupsUntilMs < clock.wallMs() + waitMs,
  );
  if (due.length === 0) return;
  await world.wait(waitMs);
  const prefixes = expiringPrefixes(world).map((prefix) => `${prefix}_`);
  const files = [...store.files].filter(([name]) => prefixes.some((each) => name.startsWith(each)));
  for (const purge of due) {
    purge.overdueBackups = files.flatMap(([name, bytes]) =>
      bytes.includes(purge.secret) ? name : [],
    );
  }
}

/** backups.md: the operator removes files without the cluster's marker, and abandoned histories. */
function expiringPrefixes({ history, members, store }: World): readonly string[] {
  const present = members.map(({ id, process }) => `${id}_${process?.backend?.member.store}`);
  if (history.rollbacks.length > 0) return present;
  const markers = [...store.files.keys()].flatMap((name) => parseMarkerName(name) ?? []);
  const owner = markers.find(({ prefix }) => present.includes(prefix))?.owner;
  return [...present, ...markers.flatMap((each) => (each.owner === owner ? each.prefix : []))];
}

/** Waits for the calls, timers and messages that are pending, and for the latest version. */
async function finishWork(world: World): Promise<void> {
  const { calls } = world.history;
  const isUnderWay = () =>
    calls.some(({ endMs, startMs }) => endMs === NEVER && startMs > world.now - 11_000);
  await world.until(() => !isUnderWay(), STUCK_MS);
  if (!world.has('machine')) return;
  let [fewest, progressMs] = [NEVER, world.now];
  for (; world.now - progressMs < STUCK_MS; await world.wait(POLL_MS)) {
    const cluster = world.leader?.process?.cluster;
    const read =
      cluster &&
      callsOf(cluster)
        .shop?.contents()
        .catch(() => undefined);
    const shop = await Promise.race([read, world.wait(POLL_MS)]);
    if (shop === undefined) continue;
    const pending = shop.orders.filter(isPending).length;
    if (pending === 0 && shop.version >= world.deployment.build.version) return;
    if (pending < fewest) [fewest, progressMs] = [pending, world.now];
  }
}

function isPending({ delayMs, doneCount, firedAtMs, message }: Order): boolean {
  return (
    (delayMs !== undefined && firedAtMs.length === 0) || (message !== undefined && doneCount === 0)
  );
}

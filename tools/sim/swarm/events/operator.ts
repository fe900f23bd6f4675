// Does what the guides tell an operator to do: rolling releases, and changes of the members. The
// operator does one job after the other, whatever faults strike meanwhile.
import type { MemberNode } from '../../../../src/cluster/member/member-proposer.ts';
import type { CoxswainError } from '../../../../src/errors.ts';
import type { Build } from '../application/shop.ts';
import type { Kind } from '../plans/plan.ts';
import { Host } from '../world/host.ts';
import { memberOf } from '../world/member-options.ts';
import type { World } from '../world/world.ts';
import { guestMachine, heldRelease } from './rollbacks.ts';
import type { Handlers, Strike } from './strike.ts';

/** Each job takes long. */
const MOST_JOBS = 4;
const READY_MS = 60_000;
const LONGEST_PAUSE_MS = 20_000;
const CHANGE_MS = 10_000;
const CHANGE_LIMIT_MS = 200_000;
const RETRY_MS = 2000;

type Outcome = 'done' | 'refused' | 'unknown';

export function operatorHandlers() {
  let jobs = 0;
  let queue = Promise.resolve();
  const inTurn =
    <K extends Kind>(job: (strike: Strike<K>) => Promise<void>) =>
    (strike: Strike<K>) => {
      if (++jobs <= MOST_JOBS) queue = queue.then(() => job(strike));
      else strike.world.note(`the operator has no time for ${strike.event.kind}`);
      return queue;
    };
  return {
    release: inTurn(release),
    'held-release': inTurn((strike) => heldRelease(strike, rollOut)),
    'guest-machine': inTurn((strike) => guestMachine(strike, rollOut)),
    'toggle-archive': inTurn(toggleArchive),
    'add-member': inTurn(addMember),
    'remove-member': inTurn(removeMember),
    'replace-member': inTurn(replaceMember),
    'roll-back-disks': inTurn(rollBackDisks),
  } satisfies Partial<Handlers>;
}

async function release(strike: Strike<'release'>): Promise<void> {
  const { event, world } = strike;
  const old = world.deployment.build;
  if (event.variant === 'edit') return rollOut(strike, { ...old, edit: old.edit + 1 });
  if (event.variant === 'new-message') return rollOut(strike, { ...old, hasEmail: true });
  const build = { ...old, version: old.version + 1 };
  if (event.variant === 'new-version') return rollOut(strike, build);
  // One member never gets the version, so the guide allows the way back.
  const upgraded = leaderLast(strike)
    .filter(({ isMember }) => isMember)
    .slice(0, -1);
  await deploy(strike, upgraded, build);
  await world.wait(pauseOf(strike));
  await deploy(strike, upgraded, old);
}

function toggleArchive(strike: Strike<'toggle-archive'>): Promise<void> {
  const { deployment } = strike.world;
  deployment.hasArchive = !deployment.hasArchive;
  return rollOut(strike, deployment.build);
}

/** Pauses before the last host, so that two builds run side by side. */
async function rollOut(strike: Strike<Kind>, build: Build): Promise<void> {
  const hosts = leaderLast(strike);
  strike.world.deployment.build = build;
  await deploy(strike, hosts.slice(0, -1), build);
  await strike.world.wait(pauseOf(strike));
  await deploy(strike, hosts.slice(-1), build);
}

async function deploy(
  { random, world }: Strike<Kind>,
  hosts: readonly Host[],
  build: Build,
): Promise<void> {
  for (const host of hosts) {
    host.build = build;
    await host.keepDown(() => host.stop());
    await world.until(() => host.isReady, READY_MS);
    await world.wait(random.pick([0, 1000, 3000]));
  }
}

function leaderLast({ random, world }: Strike<Kind>): Host[] {
  const { everyone, leader } = world;
  return random
    .shuffle(everyone)
    .sort((one, other) => Number(one === leader) - Number(other === leader));
}

function pauseOf({ event }: Strike<Kind>): number {
  return Math.min(event.forMs, LONGEST_PAUSE_MS);
}

/** The new member has the longer list, and the others keep theirs until they restart. */
function startNewHost(world: World): Host | undefined {
  const { deployment, hosts } = world;
  const id = world.possibleMemberIds.find((each) => !hosts.has(each));
  if (id === undefined) return undefined;
  const host = new Host(world, id, true);
  host.standing = 'joining';
  host.hasLostData = true;
  hosts.set(id, host);
  deployment.memberIds = [...deployment.memberIds, id];
  host.start();
  return host;
}

async function addMember({ world }: Strike<'add-member'>): Promise<void> {
  const host = startNewHost(world);
  if (host !== undefined) await admit(world, host);
}

async function admit(world: World, host: Host): Promise<void> {
  const { id } = host;
  for (const dueMs = world.now + CHANGE_LIMIT_MS; world.now < dueMs; await world.wait(RETRY_MS)) {
    if (isMember(world, id) || (await change(world, { add: [memberOf(id)] })) === 'done') break;
  }
  host.standing = 'settled';
}

/** production.md: after a failure, the operator adds the new member and removes the old one. */
async function replaceMember({ host, world }: Strike<'replace-member'>): Promise<void> {
  const successor = host.standing === 'settled' ? startNewHost(world) : undefined;
  if (successor === undefined) return;
  host.standing = 'leaving';
  const outcome = await change(world, { replace: [{ id: host.id, by: memberOf(successor.id) }] });
  if (outcome !== 'done') {
    await admit(world, successor);
    await world.until(() => successor.isReady, READY_MS);
  }
  successor.standing = 'settled';
  await finishRemoval(world, host, outcome === 'done' ? 'done' : 'unknown');
}

/** Gives up after a refusal, unless an earlier attempt may still take effect. */
async function removeMember({ host, world }: Strike<'remove-member'>): Promise<void> {
  if (host.standing !== 'settled' || world.members.length < 3) return;
  host.standing = 'leaving';
  await finishRemoval(world, host, await change(world, { remove: [host.id] }));
}

async function finishRemoval(world: World, host: Host, first: Outcome): Promise<void> {
  const { deployment } = world;
  const remove = () => change(world, { remove: [host.id] });
  let outcome = first;
  for (const dueMs = world.now + CHANGE_LIMIT_MS; outcome === 'unknown' && world.now < dueMs;) {
    await world.wait(RETRY_MS);
    if (isMember(world, host.id) === false || (await remove()) === 'done') outcome = 'done';
  }
  host.standing = outcome === 'done' ? 'removed' : 'settled';
  if (outcome !== 'done') return;
  deployment.memberIds = deployment.memberIds.filter((id) => id !== host.id);
  // The end of a removed member is no disturbance that could excuse an outage.
  world.note(`${host.id} is removed`);
  host.process?.end();
  host.disk.unmount();
  host.process = undefined;
}

/** Undefined without a leader. */
function isMember(world: World, id: string): boolean | undefined {
  const members = world.leader?.node?.members().committed;
  return members && [...members.voters, ...members.learners].some((each) => each.id === id);
}

async function change(
  world: World,
  request: Parameters<MemberNode['changeMembers']>[0],
): Promise<Outcome> {
  const node = world.leader?.node;
  if (node === undefined) return 'refused';
  const answer = node.changeMembers(request, { timeoutMs: CHANGE_MS }).then(
    () => 'done' as const,
    ({ message, outcome }: CoxswainError) => {
      world.note(`the change of members fails: ${message}`);
      return outcome === 'not-applied' ? 'refused' : 'unknown';
    },
  );
  // The calls of a process that has been killed never end.
  return (await Promise.race([answer, world.wait(CHANGE_MS + RETRY_MS)])) ?? 'unknown';
}

/**
 * Returns all disks to one earlier moment. The guides forbid that for a single member, which would
 * forget its votes. For all members together, the archive must notice the two histories.
 */
async function rollBackDisks(strike: Strike<'roll-back-disks'>): Promise<void> {
  const { event, world } = strike;
  const { deployment, everyone } = world;
  const startMs = world.now;
  const copies = everyone.map((host) => ({
    host,
    image: host.disk.image(),
    isDamaged: host.isDamaged,
  }));
  await world.wait(pauseOf(strike));
  world.disturb('all disks are rolled back');
  world.history.rollbacks.push({ startMs, endMs: world.now });
  for (const { host, image, isDamaged } of copies) {
    host.replaceDisk(image);
    host.hasLostData = isDamaged;
  }
  deployment.hasBackups &&= event.variant === 'with-backups';
  for (const host of everyone) host.start();
  if (event.variant === 'with-backups') return;
  await world.wait(2 * pauseOf(strike));
  deployment.hasBackups = world.has('backups');
  await deploy(strike, everyone, deployment.build);
}

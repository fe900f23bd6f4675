// Checks that the cluster recovers after the faults. Everything is healed, or only a majority while
// the rest stays dead. Then the cluster must elect a leader, commit a command, make all logs equal,
// and keep its leader.
import { assert } from '../../../lib/assert.ts';
import { isJoint, isMember, membersOf, versionOf } from '../../../raft/index.ts';
import { DISAGREEING, HOPELESS } from '../marks/mark-labels.ts';
import type { SimMember } from '../member/sim-member.ts';
import type { Plan } from '../plan/plan.ts';
import { Random } from '../plan/random.ts';
import type { Simulation } from '../world/simulation.ts';
import { type ClusterView, doClocksAgree, isAdmitted } from './cluster-view.ts';
import { checkQuickElection } from './quick-recovery.ts';
import { checkSnapshotsAtRest } from './recovery-snapshots.ts';

/**
 * How many election timeouts a healed cluster has to elect a leader and to commit a new command.
 */
const LEADER_TIMEOUTS = 10;
const COMMIT_TIMEOUTS = 20;
/** How many it has to answer a read on every member. */
const READ_TIMEOUTS = 10;
/** How many it has to make all logs equal. */
const EQUAL_TIMEOUTS = 40;

/** The most terms with a leader since the calm began. */
const MAX_REIGNS = 5;

/** How often a slow cluster gets the same time again. */
const MAX_ROUNDS = 50;

/** Heals everything, or only a majority while the rest stays dead, and expects progress. */
export function checkRecovery<C, R, M>(simulation: Simulation<C, R, M>): void {
  const { members, plan, standing } = simulation;
  const draw = new Random(plan.seed, 'recovery');
  if (!standing.canProgress(() => false)) {
    simulation.mark(HOPELESS);
    return;
  }
  const dead = drawDead(draw.shuffle(members), plan.process.neverBack, standing);
  const alive = members.filter((member) => !dead.includes(member));
  simulation.calmDown(dead.map(({ at }) => at));
  settleClocks(simulation, alive);
  const timeoutUs = patienceUs(plan);
  const within = (timeouts: number, what: string, done: () => boolean) => {
    // With tiny limits, entries are committed one at a time. As long as there is progress, the
    // cluster is alive.
    let before = -1;
    for (let round = 0; !done() && before !== progressOf(alive) && round < MAX_ROUNDS; round++) {
      before = progressOf(alive);
      simulation.runUntil(simulation.nowUs + timeouts * timeoutUs, done);
    }
    assert(done(), `Liveness: ${what} within ${timeouts} election timeouts`);
  };
  const leader = () => leaderOf(alive, standing);
  within(LEADER_TIMEOUTS, 'a leader', () => leader() !== undefined);
  const { acknowledged } = simulation.clients;
  let proposedIn = 0;
  within(COMMIT_TIMEOUTS, 'a new command commits', () => {
    const known = leader();
    const term = known?.state.term ?? 0;
    if (known !== undefined && term > proposedIn && simulation.callers.proposeLast(known)) {
      proposedIn = term;
    }
    return simulation.clients.acknowledged > acknowledged;
  });
  within(EQUAL_TIMEOUTS, 'all changes of members are complete', () => {
    const known = leader();
    return known !== undefined && isSettled(known, alive, standing);
  });
  within(EQUAL_TIMEOUTS, 'all logs are equal and applied', () => {
    const known = leader();
    return known !== undefined && areEqual(coreOf(known, alive, standing));
  });
  const core = () => {
    const known = leader();
    return known === undefined ? [] : coreOf(known, alive, standing);
  };
  checkSnapshotsAtRest(simulation, within, core);
  const mended = core();
  const reads = mended.map((member) => simulation.reads.ask(member, undefined));
  // A change can still be in progress that waited for a member to catch up. Members that have left
  // answer no more reads.
  within(READ_TIMEOUTS, 'a read is answered at every member', () => {
    const members = core();
    const isAway = (member: SimMember) => !members.includes(member);
    return members.length > 0 && reads.every((read) => read.isAnswered || isAway(read.member));
  });
  const left = core();
  simulation.checkMachines(mended.filter((member) => left.includes(member)));
  if (!isSteady(plan)) return;
  const reigns = simulation.referee.reigns - simulation.calm.reigns;
  assert(
    reigns <= MAX_REIGNS,
    `Liveness: leadership does not come to rest: there were ${reigns} leaders`,
  );
  if (draw.chance(0.2)) checkPeace(simulation, alive, timeoutUs);
  if (plan.signals !== undefined && draw.chance(0.5)) checkSignals(simulation, alive, timeoutUs);
}

function checkSignals<C, R, M>(
  simulation: Simulation<C, R, M>,
  alive: readonly SimMember[],
  timeoutUs: number,
): void {
  const { standing } = simulation;
  // A leader that was cut off, or stalled, may have to find that out first.
  simulation.runUntil(simulation.nowUs + LEADER_TIMEOUTS * timeoutUs);
  const leader = leaderOf(alive, standing);
  assert(leader !== undefined, 'Liveness: there is a leader when nothing is wrong');
  checkQuickElection(simulation, leader, coreOf(leader, alive, standing), timeoutUs);
}

/**
 * Leaves wrong times of day as they are, or sets them right, so that all members can lead again.
 */
function settleClocks<C, R, M>(simulation: Simulation<C, R, M>, alive: readonly SimMember[]): void {
  const { nowUs, plan, standing } = simulation;
  const draw = new Random(plan.seed, 'calm clocks');
  for (const member of alive) {
    // In a long calm, the clocks would drift apart.
    member.discipline(nowUs);
    if (draw.chance(0.2)) simulation.setWall(member, 'right');
  }
  if (doClocksAgree(alive, standing, nowUs)) return;
  simulation.mark(DISAGREEING);
  for (const member of alive) simulation.setWall(member, 'right');
}

/** The members that stay dead: at most `most`, and never so many that no majority is left. */
function drawDead(
  shuffled: readonly SimMember[],
  most: number,
  standing: ClusterView,
): SimMember[] {
  const open = standing.open();
  const dead: SimMember[] = [];
  for (const member of shuffled) {
    const isDead = (other: SimMember) => other === member || dead.includes(other);
    if (dead.length < most && standing.canProgress(isDead, open)) dead.push(member);
  }
  return dead;
}

/** Checks that the leader stays, even when a follower is cut off and comes back. */
function checkPeace<C, R, M>(
  simulation: Simulation<C, R, M>,
  alive: readonly SimMember[],
  timeoutUs: number,
): void {
  const { standing } = simulation;
  // A leader that was cut off before may have to find that out first.
  simulation.runUntil(simulation.nowUs + LEADER_TIMEOUTS * timeoutUs);
  const leader = leaderOf(alive, standing);
  const term = leader?.state.term;
  assert(leader !== undefined, 'Liveness: there is a leader when nothing is wrong');
  const stays = (timeouts: number, what: string) => {
    simulation.runUntil(simulation.nowUs + timeouts * timeoutUs);
    assert(leaderOf(alive, standing)?.state.term === term, `Liveness: the leader stays ${what}`);
  };
  stays(30, 'when nothing is wrong');
  const isDead = (member: SimMember) => !alive.includes(member);
  const follower = coreOf(leader, alive, standing).find(
    (member) =>
      member !== leader && standing.canProgress((other) => other === member || isDead(other)),
  );
  if (follower === undefined) return;
  simulation.network.isolate(follower.at);
  stays(5, 'when a follower is cut off');
  simulation.network.heal();
  stays(5, 'when that one comes back');
  simulation.referee.checkLogs();
}

/** The leader of the newest term that any of its members knows. */
function leaderOf(alive: readonly SimMember[], standing: ClusterView): SimMember | undefined {
  const leaders = alive.filter(({ state, up }) => up && state.role === 'leader');
  return leaders.find((leader) => {
    const others = [...leaders, ...coreOf(leader, alive, standing)];
    return others.every((other) => other.state.term <= leader.state.term);
  });
}

/** The leader's members that are alive and run on the stores that they are known by. */
function coreOf(
  leader: SimMember,
  alive: readonly SimMember[],
  standing: ClusterView,
): readonly SimMember[] {
  const { config } = leader.state;
  return alive.filter(
    (member) =>
      isMember(config, member.id) &&
      standing.isBearer(config, member.id) &&
      isAdmitted(member) &&
      member.up,
  );
}

/** Is every change complete, except what waits for members that are down? */
function isSettled(leader: SimMember, alive: readonly SimMember[], standing: ClusterView): boolean {
  const { commit, config, id } = leader.state;
  if (versionOf(leader.state) > commit || isJoint(config)) return false;
  if (!membersOf(config).includes(id)) return false;
  const core = coreOf(leader, alive, standing);
  const isThere = ({ id: joining }: { id: string }) => core.some((each) => each.id === joining);
  return config.joining.length === 0 || !config.joining.every(isThere);
}

/**
 * Do two heartbeats by the slowest clock fit into the shortest election timeout by the fastest one?
 */
function isSteady({ clock, options }: Plan): boolean {
  const { electionMinMs, heartbeatMs } = options;
  return electionMinMs / (1 + clock.rateSpread) > (2.5 * heartbeatMs) / (1 - clock.rateSpread);
}

/** One election timeout, by the slowest clock and with a slow network and disk. */
function patienceUs({ clock, disk, network, options }: Plan): number {
  const slowestMs = (options.electionMaxMs * (1 + clock.optionSpread)) / (1 - clock.rateSpread);
  return Math.ceil((slowestMs + 20 * (network.delayMeanMs + disk.writeMeanMs + 1)) * 1000);
}

/**
 * Increases with every entry that becomes durable, committed or applied anywhere, and with every
 * admitted member.
 */
function progressOf(alive: readonly SimMember[]): number {
  return alive.reduce((sum, { state }) => {
    const { applied, commit, log, recognition, snapshots } = state;
    const { incoming } = snapshots;
    const received = (incoming?.stored ?? 0) + (incoming?.isWhole === true ? 1 : 0);
    return sum + log.durable + commit + applied + received + (recognition.admitted ? 1 : 0);
  }, 0);
}

function areEqual(core: readonly SimMember[]): boolean {
  const [first] = core;
  if (first === undefined) return true;
  const { log, state } = first;
  const same = core.every(
    (member) =>
      member.log.length === log.length &&
      member.state.commit === log.length &&
      member.state.applied === log.length &&
      member.state.log.durable === log.length &&
      member.log.at(-1)?.term === log.at(-1)?.term,
  );
  return same && state.commit === log.length;
}

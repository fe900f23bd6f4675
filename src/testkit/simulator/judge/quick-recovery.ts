// Checks quick elections in a cluster at rest: a signal to one follower changes no term, and a
// leader that crashes without a lease is replaced within a few round trips and writes.
import { assert } from '../../../lib/assert.ts';
import { isVoter } from '../../../raft/index.ts';
import type { SimMember } from '../member/sim-member.ts';
import { Random } from '../plan/random.ts';
import type { Simulation } from '../world/simulation.ts';
import { doClocksAgree } from './cluster-view.ts';

/**
 * In the calm, a message takes at most a tenth of a heartbeat. So an election takes less than one
 * heartbeat, and this leaves time for several split votes.
 */
const QUICK_HEARTBEATS = 5;

/** `core` are the leader's members that take part, and `timeoutUs` is a long election timeout. */
export function checkQuickElection<C, R, M>(
  simulation: Simulation<C, R, M>,
  leader: SimMember,
  core: readonly SimMember[],
  timeoutUs: number,
): void {
  const { members, plan, signals, standing } = simulation;
  const { config, term } = leader.state;
  const draw = new Random(plan.seed, 'quick election');
  const others = core.filter((member) => member !== leader);
  const voters = others.filter(({ id }) => isVoter(config, id));
  if (!signals.isQuick(leader) || voters.length === 0) return;
  const pass = (forUs: number, done?: () => boolean) =>
    simulation.runUntil(simulation.nowUs + forUs, done);
  signals.wantLease(leader, false);
  pass(2 * timeoutUs);
  signals.signal(draw.pick(voters), leader, 0);
  pass(2 * timeoutUs);
  const isSame = leader.state.role === 'leader' && leader.state.term === term;
  assert(isSame, 'Liveness: the leader stays when one follower is told that it is gone');

  const isFit = (member: SimMember) => {
    const { now, snapshots, stalling } = member.state;
    const isRested = !stalling.stalled && now >= stalling.pauseUntilMs;
    return signals.isQuick(member) && isRested && snapshots.repairFrom === 0;
  };
  if (!others.every(isFit) || !standing.canProgress((member) => !others.includes(member))) return;
  if (!others.every((member) => isNear(simulation, member, others))) return;
  if (!doClocksAgree(others, standing, simulation.nowUs)) return;
  const heartbeatUs = (plan.options.heartbeatMs * 1000) / (1 - plan.clock.rateSpread);
  simulation.crash(leader, false, false);
  for (const member of others) signals.signal(member, leader, (draw.unit() * heartbeatUs) / 10);
  // A message that was on its way would call the election off. A transport signals after it.
  simulation.network.isolate(leader.at);
  const isLed = () => members.some(({ state, up }) => up && state.role === 'leader');
  pass(QUICK_HEARTBEATS * heartbeatUs, isLed);
  assert(isLed(), `Liveness: a leader within ${QUICK_HEARTBEATS} heartbeats of a signalled crash`);
  simulation.mark('a leader that crashes without a lease is replaced at once');
}

/** A member with a wrong time of day may go first and get no vote, which takes a timeout. */
function isNear(
  { nowUs }: { readonly nowUs: number },
  member: SimMember,
  others: readonly SimMember[],
): boolean {
  const widestMs = member.state.options.maxClockOffsetMs / 2;
  return others.every((other) => Math.abs(other.wallMs(nowUs) - member.wallMs(nowUs)) < widestMs);
}

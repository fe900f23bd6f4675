// Releases that can be taken back: one that is held, and one that adds a machine which then leaves.
import type { ReleaseSteps } from '../../../../src/machines/hosting/supervision/release-steps.ts';
import { callsOf } from '../application/machines.ts';
import type { Build } from '../application/shop.ts';
import { NEVER } from '../history.ts';
import type { Kind } from '../plans/plan.ts';
import type { World } from '../world/world.ts';
import type { Strike } from './strike.ts';

export type RollOut = (strike: Strike<Kind>, build: Build) => Promise<void>;

/** A version that is not held starts well within this time. */
const TRIAL_MS = 8000;
const CALL_MS = 12_000;
const RETRY_MS = 1000;
const LIMIT_MS = 150_000;

export async function heldRelease(strike: Strike<'held-release'>, rollOut: RollOut): Promise<void> {
  const { event, world } = strike;
  const old = world.deployment.build;
  const versionsOf = () =>
    world.members.flatMap(({ process }) => process?.backend?.member.machine.inForce ?? []);
  await rollOut(strike, { ...old, version: old.version + 1 });
  await world.wait(TRIAL_MS);
  const active = Math.max(0, ...versionsOf().map(({ version }) => version));
  world.history.rollbackSteps.push({ type: 'held', before: old.version, active });
  if (event.variant === 'rolled-back') return rollOut(strike, old);
  // A member that restarts holds the release again, so the operator may have to repeat the command.
  await repeat(world, 'the release is active', async () => {
    const versions = await ask(strike, (steps) => steps.activate());
    return versions?.length === 0;
  });
}

export async function guestMachine(
  strike: Strike<'guest-machine'>,
  rollOut: RollOut,
): Promise<void> {
  const { event, world } = strike;
  const { deployment, history } = world;
  if (history.rollbackSteps.some(({ type }) => type === 'removed')) return;
  const deploy = (guest: Build['guest']) => rollOut(strike, { ...deployment.build, guest });
  const remove = async (discards: boolean, wasAllowed: boolean) => {
    const answer = await ask(strike, (steps) => steps.removeMachine('guest', discards));
    history.rollbackSteps.push({ type: 'removal', wasAllowed, isDone: answer !== undefined });
    return answer !== undefined;
  };
  const isServed = () => repeat(world, 'the machine answers', () => visit(strike));
  await deploy('defined');
  if (!(await isServed())) return;
  let isVisiting = true;
  const visiting = (async () => {
    for (; isVisiting; await world.wait(RETRY_MS / 2)) await visit(strike);
  })();
  await deploy(undefined);
  const startMs = world.now;
  await remove(true, false);
  await world.wait(TRIAL_MS);
  history.rollbackSteps.push({ type: 'absent', startMs, endMs: world.now });
  if (event.variant === 'removed') {
    await deploy('null');
    await remove(false, false);
    if (await repeat(world, 'the machine is removed', () => remove(true, true))) {
      history.rollbackSteps.push({ type: 'removed', startMs: world.now, endMs: NEVER });
    }
  }
  await deploy('defined');
  await world.wait(TRIAL_MS);
  isVisiting = false;
  await visiting;
  if (event.variant === 'comes-back') await isServed();
}

/** Calls the machine in any process that has it. Resolves with true if the call is confirmed. */
async function visit({ random, world }: Strike<Kind>): Promise<boolean> {
  const [guest] = random
    .shuffle(world.everyone)
    .flatMap(({ process }) => (process?.cluster && callsOf(process.cluster).guest) ?? []);
  if (guest === undefined) return false;
  const startMs = world.now;
  const visits = await answerOf(world, guest.visit());
  world.history.rollbackSteps.push({ type: 'visit', visits, startMs, endMs: world.now });
  return visits !== undefined;
}

/** Takes a step at any member. Resolves with undefined if that fails. */
async function ask<T>(
  { random, world }: Strike<Kind>,
  step: (steps: ReleaseSteps) => Promise<T>,
): Promise<T | undefined> {
  const host = random.shuffle(world.members).find(({ isReady }) => isReady);
  const steps = host?.process?.backend?.member.supervisor?.steps;
  return steps && answerOf(world, step(steps));
}

/** The calls of a process that has been killed never end. */
async function answerOf<T>(world: World, call: Promise<T>): Promise<T | undefined> {
  const answer = call.catch(({ message }: Error) => void world.note(`a step fails: ${message}`));
  return (await Promise.race([answer, world.wait(CALL_MS)])) ?? undefined;
}

async function repeat(world: World, what: string, attempt: () => Promise<boolean>) {
  for (const dueMs = world.now + LIMIT_MS; world.now < dueMs; await world.wait(RETRY_MS)) {
    if (await attempt()) return true;
  }
  world.history.rollbackSteps.push({ type: 'stuck', what });
  return false;
}

// The faults of a soak test. Each strikes one process, and has ended before the next one begins.
import { setTimeout } from 'node:timers/promises';
import type { Random } from '../../src/testkit/index.ts';
import {
  type Deployment,
  LONG_LIVED,
  memberOf,
  SHARING,
  SLOTS,
  type Slot,
  WORKERS,
} from './deployment.ts';
import { type Action, type Journal, SICKNESSES, type Sickness } from './journal.ts';
import { sicken } from './sickness.ts';

const TARGETS = ['leader', 'follower', 'worker', 'folder-holder', 'lock-holder'] as const;

export interface Fault {
  readonly action: Action;
  readonly target: (typeof TARGETS)[number] | 'member-b';
  /** Chooses among the processes that fit the target: a number in [0, 1). */
  readonly choice: number;
  /** How long the victim is paused, down or sick. */
  readonly durationMs: number;
}

/** A lock expires after 10 s, and a leader is replaced sooner. */
const PAUSE_MS = [12_000, 16_000] as const;
const DOWN_MS = [0, 12_000] as const;

const isSickness = (action: Action): action is Sickness => SICKNESSES.includes(action as Sickness);
const endsProcess = (action: Action): boolean => action === 'kill' || action === 'stop';

function targetsOf(action: Action): readonly Fault['target'][] {
  // Only b can be stopped: a is long-lived, and another process would take over c.
  if (action === 'flip-stopped') return ['member-b'];
  return isSickness(action) ? ['leader', 'follower'] : TARGETS;
}

/**
 * Yields every action on every target once, in random order, and then begins again. The first fault
 * pauses the holder of the lock, so that even the shortest run tests fencing.
 */
export function* drawFaults(random: Random, actions: readonly Action[]): Generator<Fault, never> {
  const all = actions.flatMap((action) => targetsOf(action).map((target) => ({ action, target })));
  const first: typeof all = [{ action: 'pause', target: 'lock-holder' }];
  for (let round = first; ; round = random.shuffle(all)) {
    for (const { action, target } of round) {
      const [least, most] = endsProcess(action) ? DOWN_MS : PAUSE_MS;
      yield { action, target, choice: random.unit(), durationMs: random.integer(least, most) };
    }
  }
}

/** Resolves with the name of the victim, when it or its successor runs again. */
export async function strike(deployment: Deployment, journal: Journal, fault: Fault) {
  const slot = await chooseVictim(deployment, fault);
  const victim = deployment.in(slot);
  const { name } = victim.settings;
  const { durationMs, target } = fault;
  const action = endsProcess(fault.action) && LONG_LIVED.includes(slot) ? 'pause' : fault.action;
  const token = target === 'lock-holder' ? await holdLock(deployment, slot) : undefined;
  journal({ type: 'fault', action, target, victim: name, token });
  if (isSickness(action)) {
    await sicken(deployment, slot, action, durationMs);
  } else if (action === 'pause') {
    victim.signal('SIGSTOP');
    const other = slot === 'w1' ? 'w2' : 'w1';
    await Promise.all([setTimeout(durationMs), token !== undefined && takeLock(deployment, other)]);
    victim.signal('SIGCONT');
    if (token !== undefined) await victim.ask({ type: 'use-lock' });
  } else {
    await (action === 'kill' ? victim.kill() : victim.stop());
    await setTimeout(durationMs);
    await deployment.restart(slot);
  }
  return `${action} ${name} (${target})`;
}

function holdLock(deployment: Deployment, slot: Slot): Promise<number> {
  const hold = () => deployment.in(slot).ask<number>({ type: 'hold-lock' });
  return deployment.until(`${slot} did not acquire the lock`, hold);
}

async function takeLock(deployment: Deployment, slot: Slot): Promise<void> {
  await holdLock(deployment, slot);
  await deployment.in(slot).ask({ type: 'use-lock' });
}

/** It returns a long-lived process for `kill` or `stop` only if that has become the holder. */
function chooseVictim(deployment: Deployment, { action, choice, target }: Fault): Promise<Slot> {
  const choose = (slots: readonly Slot[]) => {
    const allowed = slots.filter((slot) => !endsProcess(action) || !LONG_LIVED.includes(slot));
    return allowed[Math.floor(choice * allowed.length)] ?? (slots[0] as Slot);
  };
  return deployment.until(`no ${target} was found`, async () => {
    const roles = await deployment.settle();
    const inRole = (role: string) => SLOTS.filter((slot) => roles.get(slot) === role);
    const fitting = {
      leader: inRole('leader'),
      follower: inRole('follower'),
      worker: WORKERS,
      'folder-holder': SHARING.filter((slot) => roles.has(slot)),
      'lock-holder': SLOTS,
      'member-b': ['b'] as const,
    };
    const slot = choose(fitting[target]);
    if (target !== 'leader' || !endsProcess(action) || !LONG_LIVED.includes(slot)) return slot;
    const successor = choose(fitting.follower);
    await deployment.in(slot).ask({ type: 'transfer', to: memberOf(successor) });
    return successor;
  });
}

// Decides whether the library may refuse a schema, and carries out the remedy that it proposes.
import type { Side } from './create-schema.ts';
import { messageOf } from './database.ts';
import type { Trait } from './plan.ts';
import { Broken, type World } from './world.ts';

const REMEDY = /: ((?:create|alter|drop|grant) .*)$/s;

export function hasRemedy(message: string): boolean {
  return REMEDY.test(message);
}

/** The database that has the cause of a justified refusal; undefined for any other refusal. */
export function findCause(world: World, message: string): Side | undefined {
  const { plan, tables } = world;
  const has = (trait: Trait) => tables.some(({ traits }) => traits.includes(trait));
  if (plan.target === 'proposed statements') return world.hasTarget ? undefined : 'target';
  if (plan.target !== 'same schema') return undefined;
  // Only PostgreSQL can switch triggers off, and then those of the target's own would stop as well.
  const runsTriggers =
    plan.to !== 'postgres' || world.has('plain target role') || has('target trigger');
  if (runsTriggers && /\b(stamp|audit)_\d/.test(message)) return 'target';
  // The account for the binary log sees no triggers, so any of the target's may be a copy.
  const isBlind = world.readsLog && world.has('plain source role');
  if (isBlind && /\b(stamp|audit|arrival)_\d+ on \S.* may repeat/s.test(message)) return 'target';
  const loose = tables.filter(({ traits }) => traits.includes('loose key'));
  return loose.some(({ name }) => message.includes(name)) ? 'target' : undefined;
}

export async function runRemedy(world: World, side: Side, message: string): Promise<void> {
  // Each of several objections begins with the database. The next start names the others again.
  const [first = ''] = message.split(new RegExp(`; \\S*${world[side].name}`));
  const [, statements] = REMEDY.exec(first) ?? [];
  if (statements === undefined) throw new Broken('remedy fails', `none is proposed: ${message}`);
  try {
    await world.run(side, [statements]);
  } catch (error) {
    throw new Broken('remedy fails', `${messageOf(error)}, after: ${message}`);
  }
  await world[side].grant(side);
  world.count('remedies run');
}

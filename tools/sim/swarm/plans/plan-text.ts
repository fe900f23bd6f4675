// A plan as text for a person, and from the JSON that a person may have edited.
import { UsageError } from '../../command.ts';
import {
  CLUSTER_WIDE,
  FEATURES,
  INSTANT,
  type Plan,
  type PlannedEvent,
  TARGETS,
  VARIANTS,
} from './plan.ts';

export function describePlan({ events, features, size }: Plan): string {
  const lines = events.map((event) => {
    const when = `${event.waits ? 'at an unusual log line after' : 'at'} ${event.atMs / 1000} s`;
    return `  ${when}: ${describeEvent(event, event.target)}`;
  });
  return [`a cluster of ${size} with ${features.join(', ') || 'only keys'}`, ...lines].join('\n');
}

export function describeEvent({ forMs, kind, variant }: PlannedEvent, target: string): string {
  const words = [
    kind,
    typeof variant === 'number' ? `${variant / 1000} s` : variant,
    CLUSTER_WIDE.includes(kind) ? '' : `(${target})`,
    INSTANT.includes(kind) ? '' : `for ${forMs / 1000} s`,
  ];
  return words.filter((word) => word !== '').join(' ');
}

/** Throws a UsageError for a mistyped name, which would otherwise be ignored. */
export function parsePlan(json: string): Plan {
  let plan: Plan;
  try {
    plan = JSON.parse(json);
  } catch (error) {
    throw new UsageError(`--plan is not JSON: ${error}`);
  }
  checkFields(plan, ['seed', 'size', 'ending', 'features', 'events']);
  if (![plan.features, plan.events].every(Array.isArray)) {
    throw new UsageError('--plan needs a list of features and a list of events');
  }
  checkChoice('size', plan.size, [1, 2, 3, 4, 5]);
  checkChoice('ending', plan.ending, ['calm', 'sick']);
  for (const feature of plan.features) checkChoice('feature', feature, FEATURES);
  for (const event of plan.events) {
    checkFields(event, ['kind', 'variant', 'target', 'atMs', 'forMs', 'waits', 'seed']);
    const { kind, target, variant, waits = false } = event;
    checkChoice('value of waits', waits, [true, false]);
    checkChoice('kind', kind, Object.keys(VARIANTS));
    checkChoice('variant', variant, VARIANTS[kind]);
    checkChoice('target', target, TARGETS);
  }
  const numbers = plan.events.flatMap(({ atMs, forMs, seed }) => [atMs, forMs, seed]);
  if ([plan.seed, ...numbers].every((each) => Number.isFinite(each) && each >= 0)) return plan;
  throw new UsageError('--plan needs a number from 0 for each seed, atMs and forMs');
}

function checkFields(value: unknown, names: readonly string[]): void {
  if (typeof value !== 'object' || value === null) {
    throw new UsageError(`--plan has ${value} instead of an object with ${names.join(', ')}`);
  }
  for (const name of Object.keys(value)) checkChoice('field', name, names);
}

function checkChoice(name: string, value: unknown, accepted: readonly unknown[]): void {
  if (accepted.includes(value)) return;
  throw new UsageError(`--plan has the ${name} ${value}; accepted: ${accepted.join(', ')}`);
}

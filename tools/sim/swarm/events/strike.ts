// One event as it hits one host, and the two ways in which a fault lasts.
import type { Random } from '../../../../src/testkit/simulator/plan/random.ts';
import type { Fault, Kind, PlannedEvent } from '../plans/plan.ts';
import type { Host } from '../world/host.ts';
import type { World } from '../world/world.ts';

export interface Strike<K extends Kind> {
  readonly world: World;
  readonly event: PlannedEvent<K>;
  readonly host: Host;
  /** True for the first of the event's hosts. */
  readonly isFirst: boolean;
  /** Makes the same choices for each host of the event. */
  readonly random: Random;
}

/** Each handler resolves when its event is over. */
export type Handlers = { readonly [K in Kind]: (strike: Strike<K>) => Promise<unknown> };

/** The host has the fault during `begin`, and then for the duration of the event. */
export async function during(
  { event, host, world }: Strike<Fault>,
  begin?: () => unknown,
): Promise<void> {
  host.faults.push(event.kind);
  await begin?.();
  await world.wait(event.forMs);
  host.faults.splice(host.faults.indexOf(event.kind), 1);
  world.disturb(`${event.kind} ends on ${host.id}`);
}

/** `end` ends the process, and the next one starts after the duration of the event. */
export function down(strike: Strike<Fault>, end: () => unknown): Promise<void> {
  return strike.host.keepDown(() => during(strike, end));
}

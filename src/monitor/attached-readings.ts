// Readings that a member adds to those of its node. A member loads no other code for alerts.
import type { Reading, Readings } from './alerts/alert-rule.ts';
import type { MonitoredNode } from './member-labels.ts';

/** A registered symbol, so that a second copy of the package finds the readings too. */
const ATTACHED = Symbol.for('coxswain.attachedReadings');

/** Makes `nodeReadings(node)` include `readings`, whose source the application cannot reach. */
export function attachReadings(node: MonitoredNode, readings: Readings): void {
  const earlier: Readings | undefined = Reflect.get(node, ATTACHED);
  const all: Readings = { read: () => [...(earlier?.read() ?? []), ...readings.read()] };
  Object.defineProperty(node, ATTACHED, { value: all, configurable: true });
}

export function attachedReadings(node: MonitoredNode): Iterable<Reading> {
  const attached: Readings | undefined = Reflect.get(node, ATTACHED);
  return attached?.read() ?? [];
}

// The step of closing before the application's server stops: its clients must choose other nodes.
import { setTimeout } from 'node:timers/promises';
import type { Clock } from '../contracts/index.ts';
import { pause } from '../host/index.ts';
import type { ServiceRegistry } from '../services/index.ts';

/** Without a leader, clients cannot be told. */
const WRITE_MS = 1000;
/** The time for clients to get the change, and for their last calls to arrive. */
const NOTICE_MS = 500;

/** Undefined if this process has no registration. It never rejects. */
export function drainRegistrations(
  services: ServiceRegistry,
  clock: Clock,
): Promise<void> | undefined {
  const drained = services.drainForClosing();
  if (drained === undefined) return undefined;
  const ended = new AbortController();
  const { signal } = ended;
  // Real time ends each wait too, because a test's clock may never move.
  const wait = (ms: number) =>
    Promise.race([pause(clock, ms, signal), setTimeout(ms, undefined, { signal })]);
  return Promise.race([drained, wait(WRITE_MS)])
    .then(() => wait(NOTICE_MS))
    .finally(() => ended.abort());
}

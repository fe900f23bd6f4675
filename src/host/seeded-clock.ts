// Jitter comes from the clock, so that a test which replaces the clock can be repeated exactly.

/** A clock that is also the source of its process's jitter. */
export interface SeededClock {
  /** A number in [0, 1). */
  random(): number;
}

export function randomOf(clock: object): number {
  const seeded: Partial<SeededClock> = clock;
  return seeded.random?.() ?? Math.random();
}

// Finds out how many calls a service can take at once. While calls wait in a queue of the service,
// they take longer than usual: the limit falls by the gradient, usual latency / present latency.
// Otherwise it rises, if it is used. After the "gradient" limits of Netflix's concurrency-limits.
//
// A service that became slower for good looks like one with a queue. If the usual latency simply
// followed the present one, a long overload would become usual as well, and the limit would rise
// without end. So the usual latency is measured again now and then, with few calls under way.

export interface AdaptiveState {
  /** Not rounded. */
  readonly limit: number;
  /** What a call takes when nothing waits, in ms. Undefined before the first sample. */
  readonly usualMs: number | undefined;
  /** The samples since the usual latency was measured. */
  readonly age: number;
  /** During a measurement: the limit before it, and how many samples it still takes. */
  readonly measuring?: { readonly limit: number; readonly samples: number } | undefined;
}

/** Several calls that ended one after another. */
export interface LatencySample {
  readonly meanMs: number;
  /** The most calls that were under way at once. */
  readonly inFlight: number;
}

/** Latencies vary by themselves. Only those above this multiple of the usual one count. */
const TOLERANCE = 1.5;
/** How far the limit moves towards its new value with each sample. */
const SMOOTHING = 0.2;
const SMALLEST_RISE = 4;
/** With samples of 100 ms, the usual latency is measured once a minute. */
const MAX_AGE = 600;
/** The first sample has calls that began before. */
const MEASURING_SAMPLES = 2;

export function adapt(
  state: AdaptiveState,
  { inFlight, meanMs }: LatencySample,
  range: { readonly min: number; readonly max: number },
): AdaptiveState {
  const { age, limit, measuring } = state;
  // The sum keeps the gradient finite for calls that take no time.
  const present = meanMs + 0.1;
  if (measuring !== undefined) {
    const samples = measuring.samples - 1;
    if (samples > 0) return { ...state, measuring: { ...measuring, samples } };
    return { limit: measuring.limit, usualMs: present, age: 0 };
  }
  const { usualMs: known = present } = state;
  if (age >= MAX_AGE) {
    const low = Math.max(range.min, limit / 4);
    return { limit: low, usualMs: known, age, measuring: { limit, samples: MEASURING_SAMPLES } };
  }
  const isUsed = inFlight * 2 >= limit;
  const usualMs = present < known || !isUsed ? known + (present - known) * 0.2 : known;
  const gradient = Math.min(1, Math.max(0.5, (TOLERANCE * usualMs) / present));
  const target = limit * gradient + Math.max(SMALLEST_RISE, Math.sqrt(limit));
  const next = limit + (target - limit) * SMOOTHING;
  const chosen = next > limit && !isUsed ? limit : next;
  return {
    limit: Math.min(range.max, Math.max(range.min, chosen)),
    usualMs,
    age: isUsed ? age + 1 : 0,
  };
}

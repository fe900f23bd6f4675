// An adaptive concurrency limit, after the "gradient" limits of Netflix's concurrency-limits. While
// calls queue up in a service, they take longer than the baseline: the limit falls by the gradient,
// baseline latency / current latency. Otherwise it rises, if it is being used.
//
// A service that has become permanently slower looks like one with a queue. If the baseline simply
// followed the current latency, a long overload would become the baseline, and the limit would rise
// without bound. So the baseline is remeasured periodically, with few calls in flight.

export interface AdaptiveState {
  /** Not rounded. */
  readonly limit: number;
  /** The baseline latency without queueing, in ms. Undefined before the first sample. */
  readonly usualMs: number | undefined;
  /** The number of samples since the baseline was measured. */
  readonly age: number;
  /** During a measurement: the limit before it, and the number of samples that remain. */
  readonly measuring?: { readonly limit: number; readonly samples: number } | undefined;
}

/** The latency of several consecutive calls. */
export interface LatencySample {
  readonly meanMs: number;
  /** The peak number of calls in flight. */
  readonly inFlight: number;
}

/** Latency is noisy, so it counts only above this multiple of the baseline. */
const TOLERANCE = 1.5;
/** How far the limit moves towards its new value with each sample. */
const SMOOTHING = 0.2;
const SMALLEST_RISE = 4;
/** With samples of 100 ms, the baseline is measured once a minute. */
const MAX_AGE = 600;
/** The first sample includes calls that started before the measurement. */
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

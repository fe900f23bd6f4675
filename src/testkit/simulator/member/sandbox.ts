// Hides the real clock and real random numbers from a simulated state machine. What a machine reads
// of them by mistake differs from member to member, but is always the same for the same seed.
import { Random } from '../plan/random.ts';

export class Sandbox {
  readonly #random: Random;
  readonly #date: DateConstructor;
  #nowMs = 0;

  constructor(seed: number, name: string) {
    this.#random = new Random(seed, `sandbox ${name}`);
    this.#date = new Proxy(Date, {
      construct: (date, args: unknown[], made) =>
        Reflect.construct(date, args.length === 0 ? [this.#nowMs] : args, made),
      apply: (date) => new date(this.#nowMs).toString(),
      get: (date, key, receiver) =>
        key === 'now' ? () => this.#nowMs : Reflect.get(date, key, receiver),
    });
  }

  /** Calls `run` while `Date` and `Temporal` show `nowMs`, and `Math.random` draws by seed. */
  run<T>(nowMs: number, run: () => T): T {
    const { Date: date } = globalThis;
    const { random } = Math;
    const { Now } = Temporal;
    this.#nowMs = nowMs;
    globalThis.Date = this.#date;
    Object.assign(Temporal, { Now: stoppedAt(nowMs, Now.timeZoneId) });
    Math.random = () => this.#random.unit();
    try {
      return run();
    } finally {
      globalThis.Date = date;
      Object.assign(Temporal, { Now });
      Math.random = random;
    }
  }
}

function stoppedAt(nowMs: number, timeZoneId: () => string): typeof Temporal.Now {
  const instant = () => Temporal.Instant.fromEpochMilliseconds(Math.trunc(nowMs));
  const zonedDateTimeISO = (zone: Temporal.TimeZoneLike = timeZoneId()) =>
    instant().toZonedDateTimeISO(zone);
  return {
    instant,
    timeZoneId,
    zonedDateTimeISO,
    plainDateTimeISO: (zone) => zonedDateTimeISO(zone).toPlainDateTime(),
    plainDateISO: (zone) => zonedDateTimeISO(zone).toPlainDate(),
    plainTimeISO: (zone) => zonedDateTimeISO(zone).toPlainTime(),
  };
}

// The two times of an entry: leases and expiries follow log time, and dates the wall clock.

export interface EntryTimes {
  readonly timeMs: number;
  readonly dateMs: number;
}

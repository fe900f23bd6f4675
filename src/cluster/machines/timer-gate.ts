// Keeps the timers of a machine from firing where only stand-ins would run them.
//
// The problem: a stand-in has differed, and the last member with the right code is being upgraded.
// No call is logged, but any tick would fire timers. That member would run them later, as a
// stand-in too, and no proven state would be left.
//
// The rule: while they are held, timers fire only in a term in which their machine has had a call,
// which only a leader with the right code logs. Entries alone decide it, so all members agree.

export class TimerGate {
  /** Undefined unless timers are held. Otherwise the term of the last call since then, or 0. */
  term: number | undefined;
  /** True once a tick was kept out, so that the leader logs no more of them. */
  isShut = false;

  hold(isHeld: boolean): void {
    this.term = isHeld ? 0 : undefined;
    this.isShut = isHeld;
  }

  called(term: number): void {
    if (this.term === undefined) return;
    this.term = term;
    this.isShut = false;
  }

  admitsTick(term: number): boolean {
    this.isShut = this.term !== undefined && this.term !== term;
    return !this.isShut;
  }
}

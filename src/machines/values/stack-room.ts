// Protects a write that a transactional step makes in place. If a stack overflow interrupted that
// write, it could not be undone, and the leader's state would diverge.

/** These arguments take 48 KiB. V8 needs 40 KiB to compile a function at its first call. */
const HEADROOM: readonly number[] = /* @__PURE__ */ Array.from({ length: 6144 }, () => 0);

/** Overflows the stack now, unless there is enough room for a write. */
export function requireStackRoom(): void {
  Reflect.apply(Function.prototype, undefined, HEADROOM);
}

// Passes a caller's signal on to work that goes on after its return, like the body of a `fetch`.
//
// The caller's signal may live as long as the process, so the link must end when the work drops its
// own signal. `AbortSignal.any` alone would not do: a source keeps each signal that follows it
// alive for as long as that signal has a listener.
import type { Cancel } from '../../contracts/index.ts';
import { whenAborted } from '../../host/index.ts';

/** One follower of each caller's signal takes the listener, so the caller's signal has none. */
const FOLLOWERS = new WeakMap<AbortSignal, AbortSignal>();
/** Keeps each controller alive for as long as its signal is. */
const CONTROLLERS = new WeakMap<AbortSignal, AbortController>();
const DROPPED = new FinalizationRegistry<Cancel>((leave) => leave());

export function followWeakly(source: AbortSignal, controller: AbortController): void {
  CONTROLLERS.set(controller.signal, controller);
  DROPPED.register(controller, link(source, new WeakRef(controller)));
}

function link(source: AbortSignal, target: WeakRef<AbortController>): Cancel {
  // `AbortSignal.any` refuses the signal of a polyfill.
  const follower =
    FOLLOWERS.get(source) ?? (source instanceof AbortSignal ? AbortSignal.any([source]) : source);
  FOLLOWERS.set(source, follower);
  // This callback also keeps `source` alive, which nothing else does for `AbortSignal.timeout`.
  return whenAborted(follower, () => target.deref()?.abort(source.reason));
}

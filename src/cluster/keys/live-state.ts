// Tells the host when a `LiveKeys` becomes stale, or current again.
import { checkArgument, FUNCTION, withMethods } from '../../lib/check-arguments.ts';
import type { LiveEvents } from './live-events.ts';
import type { LiveKeys, LiveState } from './live-keys.ts';

/**
 * Calls `listener` when `live.state.error` appears, and when it goes away. Returns a function that
 * removes the listener. An error of `listener` is logged. A test double of `LiveKeys` causes no
 * calls. Throws ERR_INVALID_OPTION.
 */
export function onLiveState(
  live: LiveKeys<unknown>,
  listener: (state: LiveState) => void,
): () => void {
  checkArgument('onLiveState: live', live, withMethods('get', 'on'));
  checkArgument('onLiveState: listener', listener, FUNCTION);
  return (live as Partial<Pick<LiveEvents, 'onState'>>).onState?.(listener) ?? (() => undefined);
}

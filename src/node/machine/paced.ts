// Reading data that is in memory already never waits, so a large snapshot would block the event
// loop, and heartbeats with it. This generator lets other work have its turn after each MiB.
import type { Clock } from '../../contracts/index.ts';
import { nextTurn } from '../../host/index.ts';

/** About a millisecond of work. */
const TURN_BYTES = 1024 * 1024;

export async function* paced(
  pieces: AsyncIterable<Uint8Array>,
  clock: Pick<Clock, 'soon'>,
): AsyncGenerator<Uint8Array, void, undefined> {
  let left = TURN_BYTES;
  for await (const piece of pieces) {
    yield piece;
    left -= piece.length;
    if (left > 0) continue;
    left = TURN_BYTES;
    await nextTurn(clock);
  }
}

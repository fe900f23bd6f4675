// One seed: some thousand damaged frames and broken conversations. They may only cause errors with
// a code.
import { createPrng } from '../../src/lib/prng.ts';
import { fuzzDecoders, type Tally } from './decoding.ts';
import { fuzzConnections } from './talking.ts';

const FRAMES_A_SEED = 2000;
const MAX_BUFFER_BYTES = 512 * 1024 * 1024;
const MAX_SEED_MS = 20_000;
/** Millions of errors are created. Only findings need a stack. */
const STACK_LINES = 10;

/** Returns what went wrong; undefined if nothing did. */
export function fuzzSeed(seed: number, tally: Tally, withStack = false): string | undefined {
  const { stackTraceLimit } = Error;
  Error.stackTraceLimit = withStack ? STACK_LINES : 0;
  const names = Reflect.ownKeys(Object.prototype).length;
  // Other tests may have left buffers in this process.
  const bytesBefore = process.memoryUsage().arrayBuffers;
  const startedMs = performance.now();
  const prng = createPrng(seed);
  try {
    fuzzDecoders(prng, FRAMES_A_SEED, tally);
    fuzzConnections(prng, FRAMES_A_SEED / 2, tally);
  } catch (error) {
    const { cause, message, stack } = error as Error;
    return withStack ? String((cause as Error | undefined)?.stack ?? stack) : message;
  } finally {
    Error.stackTraceLimit = stackTraceLimit;
  }
  if (Reflect.ownKeys(Object.prototype).length !== names) return 'Object.prototype has changed';
  const addedBytes = process.memoryUsage().arrayBuffers - bytesBefore;
  if (addedBytes > MAX_BUFFER_BYTES) return `it allocated ${addedBytes} bytes of buffers`;
  const tookMs = performance.now() - startedMs;
  return tookMs > MAX_SEED_MS ? `it took ${Math.round(tookMs)} ms` : undefined;
}

// Messages that expand do not end a process with a heap of 256 MB, by whichever carrier they come.
import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { test } from 'vitest';

const program = fileURLToPath(new URL('./small-heap-process.ts', import.meta.url));
const [DAMAGED, LARGE, NO_PEER] = ['ERR_FRAME', 'ERR_COMMAND_TOO_LARGE', 'ERR_PEER_REFUSED'];

test.concurrent.for(['http', 'transport'])(
  'a site, a caller and an observer with a small heap refuse messages that expand (%s)',
  async (way, { expect }) => {
    const args = ['--max-old-space-size=256', '--import', 'tsx', program, way];
    const { stdout } = await promisify(execFile)(process.execPath, args);
    // From a peer, from a reader, and as a response.
    expect(JSON.parse(stdout)).toEqual({
      'nested lists': [DAMAGED, NO_PEER, DAMAGED],
      'empty maps': [DAMAGED, NO_PEER, DAMAGED],
      'shared prefixes': [LARGE, NO_PEER, LARGE],
      'repeated authors': [LARGE, NO_PEER, LARGE],
      'many versions': [LARGE, NO_PEER, LARGE],
      'many parents': [LARGE, NO_PEER, LARGE],
      brackets: [DAMAGED, LARGE, 'unreachable'],
      'empty objects': [LARGE, LARGE, 'unreachable'],
      digits: [LARGE, LARGE, 'unreachable'],
    });
  },
);

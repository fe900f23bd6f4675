// What the processes that share a folder tell each other, and how one asks another. A reload runs
// two releases side by side, so readers ignore fields that they do not know.
import type { IncomingMessage } from 'node:http';
import { withDeadline } from '../../host/index.ts';
import { nodeHttp, readStream } from '../../http/common/index.ts';
import type { MachineVersions } from '../../machines/hosting/core/commands.ts';
import { PausingClock } from '../../memory/index.ts';
import type { Contender } from '../rules/index.ts';
import type { OptionPrints } from './option-prints.ts';

/** With `?after=PHASE`, the answer waits until the phase is another, for at most `HEARTBEAT_MS`. */
export const STATE_PATH = '/state';
export const HEARTBEAT_MS = 1000;

/**
 * - `opening`: it opens the folder and the ports.
 * - `blocked`: a process without the option `shared` has the folder.
 * - `open`: the member runs, but takes no writes yet.
 * - `prepared`: the member takes writes.
 * - `leaving`: the member is closing.
 */
export type HolderPhase = 'opening' | 'blocked' | 'open' | 'prepared' | 'leaving';

export interface Holding {
  readonly phase: HolderPhase;
  /** Why the member is not ready. */
  readonly obstacle: string | undefined;
  /** Why `ready` waits although the member takes writes. Earlier releases do not say. */
  readonly stateObstacle?: string | undefined;
  readonly hasStoredState: boolean;
  /** The active versions, as far as the member has applied its log. */
  readonly versions: MachineVersions;
  readonly options: OptionPrints;
}

export interface ProcessState extends Contender {
  readonly pid: number;
  /** Only the process with the lock has it. */
  readonly holding: Holding | undefined;
}

/**
 * - `refused`: nobody listens at the socket.
 * - `gone`: the socket is missing, or the process has hung up.
 * - `silent`: the process exists, but has not answered in time.
 */
export type NoAnswer = 'refused' | 'gone' | 'silent';

export interface Question {
  readonly after?: HolderPhase | undefined;
  readonly timeoutMs: number;
  readonly signal?: AbortSignal | undefined;
}

const PAUSE_STEP_MS = 150;
const LIMITS = { maxBytes: 1024 * 1024 };

/** It never rejects. */
export async function askProcess(
  socketPath: string,
  { after, signal, timeoutMs: ms }: Question,
): Promise<ProcessState | NoAnswer> {
  const path = after === undefined ? STATE_PATH : `${STATE_PATH}?after=${after}`;
  const late = () => Object.assign(new Error('no answer'), { code: 'ETIMEDOUT' });
  // The answer of the other process must not seem late because this one was busy.
  const clock = new PausingClock(PAUSE_STEP_MS);
  try {
    return await withDeadline({ clock, ms, late, signal }, async (signal) => {
      const response = await new Promise<IncomingMessage>((resolve, reject) => {
        nodeHttp
          .request({ socketPath, path, agent: false, signal }, resolve)
          .on('error', reject)
          .end();
      });
      const body = await readStream(response, LIMITS, response.headers['content-length']);
      return JSON.parse(Buffer.from(body).toString()) as ProcessState;
    });
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    // The queue of connections is full, because the process accepts none.
    if (code === 'ETIMEDOUT' || code === 'EAGAIN') return 'silent';
    return code === 'ECONNREFUSED' ? 'refused' : 'gone';
  }
}

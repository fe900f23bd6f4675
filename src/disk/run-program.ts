// Runs a small program of the system, for what Node.js cannot do itself, and waits for its end.
import { spawn } from 'node:child_process';
import { text } from 'node:stream/consumers';

export interface ProgramExit {
  /** Null if a signal ended the program. */
  readonly status: number | null;
  readonly output: string;
  readonly complaint: string;
}

/** The codes for a program that does not exist, or that this process may not start. */
const NONE = ['ENOENT', 'EACCES', 'EPERM', 'ENOSYS', 'ENOTSUP', 'ERR_ACCESS_DENIED'];

/**
 * Returns undefined if the program does not exist or may not be started. Rejects with the system's
 * error if it could not be started this time.
 *
 * `file` is an open file, which the program gets as its descriptor 3.
 */
export async function runProgram(
  name: string,
  args: readonly string[],
  file: number | 'ignore' = 'ignore',
): Promise<ProgramExit | undefined> {
  try {
    // The current folder may have been removed.
    const child = spawn(name, args, { cwd: '/', stdio: ['ignore', 'pipe', 'pipe', file] });
    const ended = new Promise<number | null>((resolve, reject) => {
      child.once('error', reject);
      child.once('close', resolve);
    });
    const { stderr, stdout } = child;
    // A process that is out of descriptors gets no pipes, and `ended` rejects.
    const read = (pipe: typeof stdout) => (pipe ? text(pipe) : '');
    const [status, output, complaint] = await Promise.all([ended, read(stdout), read(stderr)]);
    return { status, output, complaint: complaint.trim() };
  } catch (error) {
    if (NONE.includes((error as { code?: string }).code ?? '')) return undefined;
    throw error;
  }
}

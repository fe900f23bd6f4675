// Runs a child process with a time limit. It ends together with everything that it has started.
import { type ChildProcess, spawn } from 'node:child_process';

export interface Outcome {
  /** Undefined when it reached its time limit. */
  readonly code: number | undefined;
  readonly output: string;
  readonly errors: string;
  readonly seconds: number;
}

const MAX_TEXT = 1 << 20;
/** With that configuration, an import of `coxswain` leads to the sources of the copy. */
const FIXED_ENV = { NO_COLOR: '1', FORCE_COLOR: '0', TSX_TSCONFIG_PATH: 'tsconfig.dev.json' };

export function runNode(args: readonly string[], cwd: string, limitMs: number): Promise<Outcome> {
  const started = performance.now();
  // Long tests would draw a fresh seed, and the run without the bug would then be another one.
  const env = { TEST_SEED: '1', ...process.env, ...FIXED_ENV };
  // It has its own process group, since a test runner has children, too.
  const child = spawn(process.execPath, [...args], { cwd, env, detached: true });
  const endWithUs = () => killGroup(child);
  // It has to end before its copy of the sources is removed.
  process.prependOnceListener('exit', endWithUs);
  let output = '';
  let errors = '';
  child.stdout.setEncoding('utf8').on('data', (text: string) => {
    output = (output + text).slice(-MAX_TEXT);
  });
  child.stderr.setEncoding('utf8').on('data', (text: string) => {
    errors = (errors + text).slice(-MAX_TEXT);
  });
  return new Promise((resolve, reject) => {
    let late = false;
    const timer = setTimeout(() => {
      late = true;
      killGroup(child);
    }, limitMs);
    const settle = () => {
      clearTimeout(timer);
      process.removeListener('exit', endWithUs);
    };
    child.on('error', (error) => {
      settle();
      reject(error);
    });
    child.on('close', (code) => {
      settle();
      const seconds = (performance.now() - started) / 1000;
      resolve({ code: late ? undefined : (code ?? 1), output, errors, seconds });
    });
  });
}

function killGroup({ pid }: ChildProcess): void {
  if (pid === undefined) return;
  try {
    process.kill(-pid, 'SIGKILL');
  } catch {
    // It has already ended.
  }
}

// A file system of 64 MiB that can be filled. It is mounted where only one process sees it, and
// that process ends with this one. So nothing is left behind, however this process ends.
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, mkdirSync, openSync, rmSync, writeSync } from 'node:fs';
import { join } from 'node:path';

const SCRIPT = 'mount -t tmpfs -o size=64m tmpfs "$0" && echo mounted && exec cat';

export class SmallDisk {
  readonly folder: string;
  readonly #holder: ChildProcess;

  /** Returns the reason if this machine or user cannot mount one. */
  static async mount(root: string): Promise<SmallDisk | string> {
    const at = join(root, 'small');
    mkdirSync(at);
    const holder = spawn('unshare', ['--mount', 'sh', '-c', SCRIPT, at], { detached: true });
    let reason = '';
    holder.on('error', ({ message }) => (reason = message));
    holder.stderr.on('data', (text) => (reason += text));
    const [text] = await Promise.race([once(holder.stdout, 'data'), once(holder, 'close')]).catch(
      () => [],
    );
    if (`${text}`.startsWith('mounted')) return new SmallDisk(holder, at);
    return reason.trim() || 'it could not be mounted';
  }

  private constructor(holder: ChildProcess, at: string) {
    this.#holder = holder;
    this.folder = `/proc/${holder.pid}/root${at}`;
  }

  fill(): void {
    const file = openSync(join(this.folder, 'filler'), 'w');
    try {
      for (let bytes = 1 << 20; bytes >= 1;) bytes = this.#write(file, bytes) ? bytes : bytes >> 1;
    } finally {
      closeSync(file);
    }
  }

  empty(): void {
    rmSync(join(this.folder, 'filler'), { force: true });
  }

  close(): void {
    this.#holder.kill('SIGKILL');
  }

  #write(file: number, bytes: number): boolean {
    try {
      return writeSync(file, new Uint8Array(bytes)) > 0;
    } catch {
      return false;
    }
  }
}

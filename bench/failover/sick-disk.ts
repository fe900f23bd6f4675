// Gives a real process a disk that hangs, or that is nearly full. A preloaded library intercepts
// its durable writes and `statfs`, and looks for a file that switches the fault on. It needs Linux
// and cc.
import { execFileSync, spawnSync } from 'node:child_process';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

export type DiskFault = 'hung disk' | 'full disk';

const SOURCE = `#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/vfs.h>
#include <unistd.h>
#define NEXT(name) ((__typeof__(&name))dlsym(RTLD_NEXT, #name))
static int is(const char *fault) { return access(getenv(fault), F_OK) == 0; }
static void hang(void) { while (is("HUNG_DISK_FILE")) usleep(10000); }
int fsync(int fd) { hang(); return NEXT(fsync)(fd); }
int fdatasync(int fd) { hang(); return NEXT(fdatasync)(fd); }
ssize_t pwrite64(int fd, const void *bytes, size_t count, off64_t at) {
  if (fcntl(fd, F_GETFL) & O_DSYNC) hang();
  return NEXT(pwrite64)(fd, bytes, count, at);
}
int statfs64(const char *path, struct statfs64 *out) {
  int result = NEXT(statfs64)(path, out);
  if (result == 0 && is("FULL_DISK_FILE")) out->f_bavail = out->f_bfree = 50000000 / out->f_bsize;
  return result;
}`;

export class SickDisks {
  readonly #root: string;
  readonly #library: string;

  /** Throws if the library cannot be compiled. */
  constructor(root: string) {
    this.#root = root;
    this.#library = join(root, 'sick-disk.so');
    const args = ['-shared', '-fPIC', '-x', 'c', '-', '-o', this.#library, '-ldl'];
    execFileSync('cc', args, { input: SOURCE });
  }

  /** Heals the disk of this member, and returns the environment for its next process. */
  prepare(member: number): NodeJS.ProcessEnv {
    const [hung, full] = [this.#fileOf(member, 'hung disk'), this.#fileOf(member, 'full disk')];
    for (const file of [hung, full]) rmSync(file, { force: true });
    const files = { HUNG_DISK_FILE: hung, FULL_DISK_FILE: full };
    // Calls through io_uring would bypass the library.
    return { ...process.env, ...files, LD_PRELOAD: this.#library, UV_USE_IO_URING: '0' };
  }

  strike(member: number, fault: DiskFault): void {
    writeFileSync(this.#fileOf(member, fault), '');
  }

  heal(member: number, fault: DiskFault): void {
    rmSync(this.#fileOf(member, fault));
  }

  #fileOf(member: number, fault: DiskFault): string {
    return join(this.#root, `${fault} ${member}`);
  }
}

export function canSickenDisks(): boolean {
  return process.platform === 'linux' && spawnSync('cc', ['--version']).status === 0;
}

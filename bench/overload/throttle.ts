// Gives processes a share of a core, much as the CPU quota of a container does. In every period,
// each runs until it has used its quota, and is stopped for the rest. What it has used too much is
// taken from the next period. The processes take turns, so they do not compete for cores.
//
// This is a process of its own, because a busy client would delay its signals:
// throttle.ts SHARE PID …
import { cpuUsOf } from '../processes/process-group.ts';

const PERIOD_MS = 100;
/** The kernel misses a quota by about one tick. More than that is the fault of a late signal. */
const MAX_DEBT_MS = 4;

const [share = 1, ...pids] = process.argv.slice(2).map(Number);
const quotaMs = share * PERIOD_MS;
const members = pids.map((pid) => ({ pid, allowedMs: usedMsOf(pid) }));
const never = new Int32Array(new SharedArrayBuffer(4));

function sleep(ms: number): void {
  Atomics.wait(never, 0, 0, Math.max(0, ms));
}

function usedMsOf(pid: number): number {
  const usedMs = cpuUsOf(pid) / 1000;
  if (Number.isNaN(usedMs)) throw new Error(`/proc has no processor time for the process ${pid}`);
  return usedMs;
}

for (const { pid } of members) process.kill(pid, 'SIGSTOP');
for (;;) {
  for (const member of members) {
    const endMs = performance.now() + PERIOD_MS / members.length;
    const usedMs = usedMsOf(member.pid);
    const debtMs = Math.min(MAX_DEBT_MS, Math.max(0, usedMs - member.allowedMs));
    member.allowedMs = usedMs + quotaMs - debtMs;
    let leftMs = member.allowedMs - usedMs;
    if (leftMs > 0) process.kill(member.pid, 'SIGCONT');
    while (leftMs > 0 && performance.now() < endMs) {
      sleep(Math.min(Math.max(1, leftMs), endMs - performance.now()));
      leftMs = member.allowedMs - usedMsOf(member.pid);
    }
    process.kill(member.pid, 'SIGSTOP');
    sleep(endMs - performance.now());
  }
}

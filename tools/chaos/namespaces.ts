// A network namespace for each member, joined by a bridge, where nftables drops packets. Unlike a
// proxy, this leaves the kernel's TCP to deal with the loss: retransmissions, backoff, lost SYNs.
//
// The run first moves into an empty namespace of its own, which has the bridge and the clients. No
// namespace has a name, and each ends with its last process. So nothing on the machine is changed,
// and nothing is left behind, however the run ends.
import { type ChildProcess, execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { readlinkSync } from 'node:fs';
import { networkInterfaces } from 'node:os';
import type { MemberId } from '../../src/index.ts';
import { UsageError } from '../sim/command.ts';
import { CLIENTS } from './messages.ts';
import type { Trouble } from './way.ts';

const TABLE = `add table ip chaos
add counter ip chaos dropped
add chain ip chaos input { type filter hook input priority 0; }
flush chain ip chaos input`;

/** True in a namespace that has no network, and that is not the parent's. */
export function isIsolated(): boolean {
  const of = (pid: number) => readlinkSync(`/proc/${pid}/ns/net`);
  return Object.keys(networkInterfaces()).length === 0 && of(process.pid) !== of(process.ppid);
}

/** Runs this program again in an empty namespace, and resolves with its exit code. */
export async function runIsolated(): Promise<number> {
  if (spawnSync('unshare', ['--net', 'sh', '-c', 'ip link && nft list ruleset']).status !== 0) {
    throw new UsageError('--namespaces needs Linux, root, and the packages iproute2 and nftables');
  }
  const again = [process.execPath, ...process.execArgv, ...process.argv.slice(1)];
  const [code] = await once(spawn('unshare', ['--net', ...again], { stdio: 'inherit' }), 'exit');
  return code ?? 1;
}

export class Namespaces {
  readonly #ids: readonly MemberId[];
  /** The process that keeps each namespace alive. It ends when its input is closed. */
  readonly #holders = new Map<MemberId, ChildProcess>();
  /** The percentage of packets that are dropped, by receiver and then by sender. */
  readonly #losses = new Map<MemberId, Map<MemberId, number>>();

  static async create(ids: readonly MemberId[]): Promise<Namespaces> {
    if (!isIsolated()) throw new Error('the run is not in a network namespace of its own');
    const namespaces = new Namespaces(ids);
    namespaces.#ip(CLIENTS, 'link add hub type bridge');
    namespaces.#bringUp(CLIENTS, 'hub');
    for (const id of ids) {
      const holder = spawn('unshare', ['--net', 'sh', '-c', 'echo; exec cat']);
      await once(holder.stdout, 'data');
      namespaces.#holders.set(id, holder);
      const pair = `link add to-${id} type veth peer name eth0 netns ${holder.pid}`;
      namespaces.#ip(CLIENTS, pair, `link set to-${id} master hub up`);
      namespaces.#bringUp(id, 'eth0');
    }
    return namespaces;
  }

  private constructor(ids: readonly MemberId[]) {
    this.#ids = [CLIENTS, ...ids];
  }

  /** An address from the range for documentation. */
  hostOf(id: MemberId): string {
    return `192.0.2.${this.#ids.indexOf(id) + 1}`;
  }

  /** The command that runs a program in the member's namespace. */
  launcherOf(id: MemberId): readonly string[] {
    const pid = id === CLIENTS ? process.pid : this.#holders.get(id)?.pid;
    return ['nsenter', `--net=/proc/${pid}/ns/net`];
  }

  /** Packets are dropped at the receiver, so that the sender is not told. */
  trouble(from: MemberId, to: MemberId, { isCut = false, lossPercent = 0 }: Trouble): void {
    const losses = this.#losses.get(to) ?? new Map<MemberId, number>();
    this.#losses.set(to, losses.set(from, isCut ? 100 : lossPercent));
    const rules = [...losses]
      .filter(([, percent]) => percent > 0)
      .map(([sender, percent]) => {
        const share = percent < 100 ? `numgen random mod 100 < ${percent}` : '';
        const match = `ip saddr ${this.hostOf(sender)} ${share}`;
        return `add rule ip chaos input ${match} counter name dropped drop`;
      });
    this.#run(to, ['nft', '-f', '-'], [TABLE, ...rules]);
  }

  /** The number of packets that the rules have dropped so far. */
  dropped(): number {
    const counts = [...this.#losses.keys()].map((id) => {
      return Number(/packets (\d+)/.exec(this.#run(id, ['nft', 'list', 'counters'], []))?.[1]);
    });
    return counts.reduce((sum, count) => sum + count, 0);
  }

  close(): void {
    for (const holder of this.#holders.values()) holder.kill('SIGKILL');
  }

  #bringUp(id: MemberId, device: string): void {
    const address = `address add ${this.hostOf(id)}/24 dev ${device}`;
    this.#ip(id, address, `link set ${device} up`, 'link set lo up');
  }

  #ip(id: MemberId, ...commands: readonly string[]): void {
    this.#run(id, ['ip', '-batch', '-'], commands);
  }

  /** The lines go through `cat`, because nft reads only from a pipe or a file, not a socket. */
  #run(id: MemberId, command: readonly string[], lines: readonly string[]): string {
    const args = ['-c', 'cat | "$@"', 'sh', ...this.launcherOf(id), ...command];
    return execFileSync('sh', args, { input: `${lines.join('\n')}\n`, encoding: 'utf8' });
  }
}

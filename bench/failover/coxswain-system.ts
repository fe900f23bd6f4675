// Members of `openCluster` on loopback with default options, and a worker in this process.
import { type ChildProcess, execFileSync, fork } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import type { Cluster } from 'coxswain/cluster';
import type { Certificates } from 'coxswain/tcp';
import { findAddresses } from '../processes/addresses.ts';
import { nextMessage } from '../processes/next-message.ts';
import type { MemberSetup, MemberTasks } from './failover-member.ts';
import { type DiskFault, SickDisks } from './sick-disk.ts';
import { keepWriting } from './steady-writer.ts';
import type { FailoverSystem, FailoverWriters } from './systems.ts';

export interface CoxswainSetup {
  readonly checkout: string;
  readonly size?: number;
  readonly hasTls?: boolean;
  readonly usesLease?: boolean;
  /** Every member then keeps reading by a read lease. */
  readonly readLeaseMs?: number;
  readonly hasSickDisks?: boolean;
}

export class CoxswainSystem implements FailoverSystem {
  readonly size: number;
  readonly #script: string;
  readonly #setups: readonly MemberSetup[];
  readonly #disks: SickDisks | undefined;
  readonly #children: ChildProcess[] = [];
  #worker: Cluster | undefined;

  /** `script` is the compiled program of a member, and `root` an empty folder. */
  static async create(setup: CoxswainSetup, script: string, root: string): Promise<CoxswainSystem> {
    const { checkout, hasTls = false, readLeaseMs, size = 3, usesLease = false } = setup;
    const addresses = await findAddresses(2 * size);
    const ids = Array.from({ length: size }, (_, at) => `m${at}`);
    const members = ids.map((id, at) => `${id}=${addresses[at]}`).join();
    const tls = hasTls ? certificateFor(ids, root) : undefined;
    const setups = ids.map((id, at) => {
      const options = { data: join(root, id), id, members, http: addresses[size + at], tls };
      return { checkout, options: { ...options, readLeaseMs }, usesLease };
    });
    return new CoxswainSystem(script, setups, setup.hasSickDisks ? new SickDisks(root) : undefined);
  }

  private constructor(
    script: string,
    setups: readonly MemberSetup[],
    disks: SickDisks | undefined,
  ) {
    this.#disks = disks;
    this.size = setups.length;
    this.#script = script;
    this.#setups = setups;
  }

  async start(at: number): Promise<void> {
    await endProcess(this.#children[at]);
    const env = this.#disks?.prepare(at) ?? process.env;
    const child = fork(this.#script, [JSON.stringify(this.#setups[at])], { env, execArgv: [] });
    this.#children[at] = child;
    await nextMessage(child);
  }

  signal(at: number, signal: NodeJS.Signals): void {
    this.#children[at]?.kill(signal);
  }

  sicken(at: number, fault: DiskFault): void {
    this.#disks?.strike(at, fault);
  }

  async leader(): Promise<number | undefined> {
    const leads = await Promise.all(this.#setups.map((_, at) => this.#ask(at, 'leads')));
    return leads.filter(Boolean).length === 1 ? leads.indexOf(true) : undefined;
  }

  async writers(at: number): Promise<FailoverWriters> {
    this.#worker ??= await this.#openWorker();
    const keys = this.#worker.keys<number>('bench');
    await this.#ask(at, 'write');
    const worker = await keepWriting((n) => keys.set('worker', n));
    return { follower: (faultMs) => this.#ask(at, 'stop', faultMs), worker };
  }

  async end(): Promise<void> {
    await Promise.all(this.#children.map(endProcess));
    await this.#worker?.close();
  }

  async #openWorker(): Promise<Cluster> {
    const url = pathToFileURL(join(this.#setups[0]?.checkout ?? '', 'dist/cluster/index.js'));
    const { openCluster }: typeof import('coxswain/cluster') = await import(url.href);
    const quiet = () => undefined;
    const logger = { debug: quiet, info: quiet, warn: quiet, error: console.error };
    return openCluster({
      urls: this.#setups.map(({ options }) => `http://${options.http}`),
      logger,
    });
  }

  async #ask<Name extends keyof MemberTasks>(
    at: number,
    ...task: [Name, ...Parameters<MemberTasks[Name]>]
  ): Promise<Awaited<ReturnType<MemberTasks[Name]>>> {
    const child = this.#children[at] as ChildProcess;
    child.send(task);
    return (await nextMessage<{ result: never }>(child)).result;
  }
}

async function endProcess(child: ChildProcess | undefined): Promise<void> {
  if (child === undefined || child.exitCode !== null || child.signalCode !== null) return;
  child.kill('SIGKILL');
  await once(child, 'exit');
}

/** One certificate that names all members, and is its own authority. */
function certificateFor(ids: readonly string[], cwd: string): Certificates {
  const key = '-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout key.pem';
  const names = `-subj /CN=bench -addext subjectAltName=${ids.map((id) => `DNS:${id}`).join()}`;
  const args = `req -x509 ${key} ${names} -out cert.pem`.split(' ');
  execFileSync('openssl', args, { cwd, stdio: 'pipe' });
  const cert = readFileSync(join(cwd, 'cert.pem'), 'utf8');
  return { cert, ca: cert, key: readFileSync(join(cwd, 'key.pem'), 'utf8') };
}

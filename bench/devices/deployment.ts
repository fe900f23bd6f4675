// The processes and data directories of one measurement, which end together.
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { compileScript } from '../processes/compile-script.ts';
import { nextMessage } from '../processes/next-message.ts';
import { HUB, type SiteKind } from './site.ts';
import type { SiteCalls } from './sites-process.ts';

export interface SiteSystem {
  readonly name: string;
  readonly kind: SiteKind;
  /** The checkout whose build runs. */
  readonly build: string;
}

export interface SitesProcess {
  /** Only one call may be under way. */
  call<Name extends keyof SiteCalls>(
    name: Name,
    ...inputs: Parameters<SiteCalls[Name]>
  ): Promise<Awaited<ReturnType<SiteCalls[Name]>>>;
  kill(): Promise<unknown>;
}

export interface Deployment {
  start(kind?: SiteKind): SitesProcess;
  site(name: string): { readonly name: string; readonly folder: string };
}

export type Usage = ReturnType<SiteCalls['usage']>;

const SCRIPT = new URL('./sites-process.ts', import.meta.url);

export async function withDeployment<T>(
  { build, kind }: SiteSystem,
  work: (deployment: Deployment) => Promise<T>,
): Promise<T> {
  const root = mkdtempSync(join(tmpdir(), 'coxswain-devices-'));
  const started: SitesProcess[] = [];
  try {
    const script = await compileScript(SCRIPT, root, build);
    const start = (other = kind) => {
      const child = startProcess(script, other);
      started.push(child);
      return child;
    };
    return await work({ start, site: (name) => ({ name, folder: join(root, name) }) });
  } finally {
    await Promise.all(started.map((each) => each.kill()));
    rmSync(root, { recursive: true, force: true });
  }
}

export async function startHub(
  deployment: Deployment,
  tills: readonly string[],
  products: number,
): Promise<{ readonly hub: SitesProcess; readonly url: string }> {
  const hub = deployment.start();
  await hub.call('open', { ...deployment.site(HUB), tills });
  await hub.call('load', products);
  return { hub, url: await hub.call('listen') };
}

export async function usageOf(child: SitesProcess, work: () => Promise<unknown>): Promise<Usage> {
  const before = await child.call('usage');
  await work();
  const { bytes, cpuMs, entries, ms } = await child.call('usage');
  return {
    ms: ms - before.ms,
    cpuMs: cpuMs - before.cpuMs,
    bytes: bytes - before.bytes,
    entries: entries - before.entries,
  };
}

function startProcess(script: string, kind: SiteKind): SitesProcess {
  const child = fork(script, [kind], { execArgv: ['--expose-gc'] });
  const ended = once(child, 'exit');
  return {
    async call(...message) {
      child.send(message);
      return (await nextMessage<{ result: never }>(child)).result;
    },
    kill() {
      child.kill('SIGKILL');
      return ended;
    },
  };
}

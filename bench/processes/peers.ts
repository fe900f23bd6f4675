// Finds the programs with which coxswain is compared, if this machine has them. The Go program is
// built from Debian's packages, without a module of its own.
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { type Contender, type Door, etcd, hashicorp } from './contenders.ts';

export interface Peers {
  /** The Go program, if it was built and etcd is installed. */
  readonly etcdClient?: string;
  readonly contenders: readonly Contender[];
  /** For each way to send commands: what is left out, why, and what to do about it. */
  readonly missing: Readonly<Record<Door, readonly string[]>>;
}

const DEBIAN_GOPATH = '/usr/share/gocode';
const ADVICE =
  'on Debian: apt-get install golang-go golang-github-hashicorp-raft-boltdb-dev ' +
  'golang-etcd-server-dev etcd-server';

const run = promisify(execFile);

export function noPeers(why: string): Peers {
  return { contenders: [], missing: { leader: [why], socket: [why] } };
}

/** Builds into `folder`. */
export async function findPeers(folder: string): Promise<Peers> {
  const program = join(folder, 'peers');
  const noProgram = await whyNot(buildProgram(program));
  const noEtcd = noProgram ?? (await whyNoEtcd());
  return {
    ...(noEtcd === undefined ? { etcdClient: program } : {}),
    contenders: [
      ...(noProgram === undefined ? [hashicorp(program)] : []),
      ...(noEtcd === undefined ? [etcd(program)] : []),
    ],
    missing: {
      leader: noProgram === undefined ? [] : [`without hashicorp/raft: ${noProgram}`, ADVICE],
      socket: noEtcd === undefined ? [] : [`without etcd: ${noEtcd}`, ADVICE],
    },
  };
}

/** Undefined if etcd is installed. */
function whyNoEtcd(): Promise<string | undefined> {
  return whyNot(run('etcd', ['--version']));
}

function buildProgram(program: string): Promise<unknown> {
  const { GOPATH } = process.env;
  const paths = GOPATH === undefined ? DEBIAN_GOPATH : `${DEBIAN_GOPATH}:${GOPATH}`;
  return run('go', ['build', '-o', program, '.'], {
    cwd: fileURLToPath(new URL('../peers', import.meta.url)),
    env: { ...process.env, GO111MODULE: 'off', GOFLAGS: '', GOPATH: paths },
  });
}

async function whyNot(trying: Promise<unknown>): Promise<string | undefined> {
  try {
    await trying;
    return undefined;
  } catch (error) {
    const { code, message, path, stderr } = error as NodeJS.ErrnoException & { stderr?: string };
    if (code === 'ENOENT') return `there is no '${path}' on PATH`;
    return (stderr || message).trim().split(/\n| in any of:/)[0];
  }
}

// Records which folders and ports the members in this process have, so that a refusal can say who
// is in the way. A development server evaluates a module again after an edit, and the module's
// second `openCluster` meets its first one.
//
// A claim never refuses anything itself: the folder's lock and the system's ports do that.
import { realpathSync } from 'node:fs';
import { resolve } from 'node:path';
import { CoxswainError } from '../../errors.ts';
import { type Address, parseAddress } from '../../host/index.ts';
import type { ClusterSettings } from '../options/settings.ts';
import { SEVERAL_PROCESSES, takenPort } from './ports.ts';

/** Other copies and releases of the package read these fields, so they must keep their meaning. */
interface MemberClaim {
  /** An absolute path. */
  readonly folder: string;
  readonly addresses: readonly Address[];
  /** Resolves when the start has succeeded or failed. */
  started?: Promise<unknown>;
}

/** The claims are global, because a bundler may evaluate this module again, too. */
const CLAIMS = Symbol.for('coxswain.claims');
const EVERY_HOST = ['0.0.0.0', '::'];
const HOT_RELOAD =
  'Use that cluster, or await its close() first. If a development server has reloaded your ' +
  'module, see coxswain/docs/guide/platforms.md#hot-reload';

export class ProcessClaim {
  readonly #own: MemberClaim | undefined;

  constructor({ createTransport, folder, http, self, tcp }: ClusterSettings) {
    if (folder === undefined) return;
    const ofMembers = createTransport ? [] : [parseAddress('listen', tcp.listen ?? self.address)];
    const addresses = [...ofMembers, ...(http ? [http] : [])];
    this.#own = { folder: resolve(folder), addresses };
  }

  /** Runs `start`, which opens the folder and the ports. If it rejects, the claim ends. */
  async take(start: () => Promise<void>): Promise<void> {
    const own = this.#own;
    if (own === undefined) return start();
    const rivals = [...claims()].filter(
      (other) => isSameFolder(other, own) || commonAddresses(other, own).length > 0,
    );
    // Of two starts at once, one could get the folder and the other the port, and both would fail.
    const starting = Promise.all(rivals.map(({ started }) => started)).then(start);
    own.started = starting.catch(() => this.release());
    claims().add(own);
    const present = () => rivals.filter((other) => claims().has(other));
    await starting.catch((error: unknown) => {
      throw withHolder(error, own, present());
    });
  }

  release(): void {
    if (this.#own !== undefined) claims().delete(this.#own);
  }
}

function claims(): Set<MemberClaim> {
  const shared = globalThis as { [CLAIMS]?: Set<MemberClaim> };
  shared[CLAIMS] ??= new Set();
  return shared[CLAIMS];
}

/** Rewrites the refusal of a folder or a port. Other errors pass through. */
function withHolder(error: unknown, own: MemberClaim, rivals: readonly MemberClaim[]): unknown {
  if (!(error instanceof CoxswainError)) return error;
  const reworded = (message: string) =>
    new CoxswainError(error.code, message, { cause: error.cause ?? error, retryable: true });
  const byThisProcess = (what: string) =>
    reworded(`this process already has ${what}, from an earlier openCluster. ${HOT_RELOAD}`);
  const isLocked = error.code === 'ERR_STORE_LOCKED' && error.retryable;
  const port = takenPort(error);
  if (!isLocked && port === undefined) return error;
  if (rivals.some((other) => isSameFolder(other, own))) {
    return byThisProcess(`the data directory ${own.folder}`);
  }
  if (isLocked) {
    const holder = 'in another process, or elsewhere in this one';
    return reworded(
      `${own.folder} is already open ${holder}: close it there. ${SEVERAL_PROCESSES}`,
    );
  }
  const common = rivals.flatMap((other) => commonAddresses(other, own));
  return common.some((address) => address.port === port)
    ? byThisProcess(`the port ${port}`)
    : error;
}

function isSameFolder(one: MemberClaim, other: MemberClaim): boolean {
  return placeOf(one.folder) === placeOf(other.folder);
}

function placeOf(folder: string): string {
  try {
    return realpathSync(folder);
  } catch {
    // The folder does not exist yet, or opening it will report the cause.
    return folder;
  }
}

function commonAddresses(one: MemberClaim, other: MemberClaim): readonly Address[] {
  const overlap = (a: Address, b: Address) =>
    a.port === b.port &&
    (a.host === b.host || EVERY_HOST.includes(a.host) || EVERY_HOST.includes(b.host));
  return one.addresses.filter((a) => a.port !== 0 && other.addresses.some((b) => overlap(a, b)));
}

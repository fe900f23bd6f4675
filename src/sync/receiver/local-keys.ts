// Reads the keys of one namespace from the local machine, synchronously and without copying. A
// batch from another site has a thousand keys, and most of them need no other read.
import type { KvMachine, KvProposer } from '../../kv/index.ts';
import type { SiteLog, Version } from '../../versions/index.ts';
import { conflictsOf, hasConflictAbout } from '../conflict-records/stored-conflict.ts';

type LocalMachine = Pick<KvMachine, 'query' | 'siteLog'>;

export class LocalKeys {
  readonly #machine: LocalMachine;
  readonly #log: SiteLog;
  readonly #namespace: string;

  /** Undefined if `machine` only serves watches, and is not a full `KvMachine`. */
  static of(machine: object | undefined, namespace: string): LocalKeys | undefined {
    const isWhole = machine !== undefined && 'query' in machine && 'siteLog' in machine;
    return isWhole ? new LocalKeys(machine as LocalMachine, namespace) : undefined;
  }

  private constructor(machine: LocalMachine, namespace: string) {
    this.#machine = machine;
    this.#log = machine.siteLog;
    this.#namespace = namespace;
  }

  get site(): string {
    return this.#log.site;
  }

  get revision(): number {
    return this.#log.revision;
  }

  /** The latest version, which may be a deletion. It belongs to the machine: do not change it. */
  latest(key: string): Version | undefined {
    return this.#log.latest(this.#namespace, key);
  }

  /** True if there is any conflict, or was one until recently. */
  get hasConflicts(): boolean {
    for (const _ of this.#log.behind(conflictsOf(this.#namespace), '')) return true;
    return false;
  }

  hasConflictAbout(key: string): boolean {
    return hasConflictAbout(this.#log, this.#namespace, key);
  }

  /** Wraps a proposer so that reads are served from the local machine. */
  readsFor(proposer: KvProposer): KvProposer {
    return {
      propose: (command, wait) => proposer.propose(command, wait),
      read: async (query) => this.#machine.query(query),
    };
  }
}

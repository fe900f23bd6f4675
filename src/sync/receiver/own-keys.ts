// Reads the keys of one namespace from a machine in this process, without a promise and without a
// copy. A batch from another site has a thousand keys, and most of them need nothing else.
import type { KvMachine, KvProposer } from '../../kv/index.ts';
import type { SiteLog, Version } from '../../versions/index.ts';
import { conflictPrefixesOf, conflictsOf } from './stored-conflict.ts';

type OwnMachine = Pick<KvMachine, 'query' | 'siteLog'>;

export class OwnKeys {
  readonly #machine: OwnMachine;
  readonly #log: SiteLog;
  readonly #namespace: string;
  readonly #conflicts: string;

  /** Undefined if `machine` is no whole `KvMachine`, because it only serves watches. */
  static of(machine: object | undefined, namespace: string): OwnKeys | undefined {
    const isWhole = machine !== undefined && 'query' in machine && 'siteLog' in machine;
    return isWhole ? new OwnKeys(machine as OwnMachine, namespace) : undefined;
  }

  private constructor(machine: OwnMachine, namespace: string) {
    this.#machine = machine;
    this.#log = machine.siteLog;
    this.#namespace = namespace;
    this.#conflicts = conflictsOf(namespace);
  }

  /** The latest version, which may be a deletion. It is the machine's own: do not change it. */
  latest(key: string): Version | undefined {
    return this.#log.latest(this.#namespace, key);
  }

  /** True if there is a conflict whose id begins with `prefix`, or was one until recently. */
  hasConflict(prefix: string): boolean {
    for (const { key } of this.#log.behind(this.#conflicts, prefix)) return key.startsWith(prefix);
    return false;
  }

  /** True if there may be a conflict about this key. */
  hasConflictAbout(key: string): boolean {
    return conflictPrefixesOf(key).some((prefix) => this.hasConflict(prefix));
  }

  /** Like `proposer`, but answers reads from the machine. */
  readsFor(proposer: KvProposer): KvProposer {
    return {
      propose: (command, wait) => proposer.propose(command, wait),
      read: async (query) => this.#machine.query(query),
    };
  }
}

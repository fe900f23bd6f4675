// The addresses of the members. The core knows members by id only, so that it never has to handle
// an address; their addresses are kept here, by the index of the entry with the configuration.
import type { LogEntry, Member, MemberId } from '../../contracts/index.ts';
import { decodeMembers, decodeSnapshotHeader, encodeMembers } from '../../formats/index.ts';
import { assert } from '../../lib/assert.ts';
import type { Configuration, ConfigurationAt, SnapshotHead } from '../../raft/index.ts';
import { membersOf } from '../../raft/index.ts';

export interface RosterEntry {
  readonly index: number;
  readonly members: readonly Member[];
}

export class Roster {
  readonly #entries: Map<number, readonly Member[]>;
  /** The new members of configurations that may be appended. */
  readonly #coming = new WeakMap<Configuration, readonly Member[]>();
  /**
   * The members in the snapshot that was received last. They may become active later, or never.
   */
  #received: RosterEntry | undefined;

  constructor(entries: readonly RosterEntry[]) {
    this.#entries = new Map(entries.map(({ index, members }) => [index, members]));
  }

  /** All members of all configurations that can be active, each with its latest address. */
  get members(): readonly Member[] {
    const byId = new Map<MemberId, Member>();
    for (const members of this.#entries.values()) {
      for (const member of members) byId.set(member.id, member);
    }
    return [...byId.values()];
  }

  /** The members of one configuration. */
  membersAt(index: number): readonly Member[] {
    return this.#entries.get(index) ?? [];
  }

  /** If `config` is appended, it adds these members. */
  expect(config: Configuration, coming: readonly Member[]): void {
    this.#coming.set(config, coming);
  }

  /** Returns the body of the `members` entry that this leader appends at `index`. */
  append(index: number, config: Configuration): Uint8Array {
    const all = [...this.members, ...(this.#coming.get(config) ?? [])];
    const known = new Map(all.map((each) => [each.id, each]));
    const members = membersOf(config).map((id) => {
      const member = known.get(id);
      assert(member !== undefined, `the address of member ${id} is known`);
      return member;
    });
    this.#entries.set(index, members);
    return encodeMembers({ members, config });
  }

  /** A follower has accepted an entry. */
  accept(entry: LogEntry): void {
    if (entry.kind === 'members') this.#entries.set(entry.index, decodeMembers(entry.body).members);
  }

  /** A snapshot was received. If it replaces the log, `keep` is called with its configuration. */
  install({ config }: SnapshotHead, header: Uint8Array): void {
    const { members } = decodeSnapshotHeader(header).members;
    this.#received = { index: config.index, members };
  }

  /** Forgets the configurations that can no longer be active. */
  keep(configs: readonly ConfigurationAt[]): void {
    const indexes = new Set(configs.map(({ index }) => index));
    const received = this.#received;
    if (received !== undefined && indexes.has(received.index)) {
      this.#entries.set(received.index, received.members);
      this.#received = undefined;
    }
    for (const index of this.#entries.keys()) {
      if (!indexes.has(index)) this.#entries.delete(index);
    }
  }
}

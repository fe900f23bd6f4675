// Gives each state of a member, message and history a number, and remembers what an event does to a
// member. A few of them, in many combinations, make up all states of the cluster.
import { messageOf } from '../../src/lib/error-helpers.ts';
import type { Envelope } from '../../src/testkit/simulator/member/sim-member.ts';
import { type ClusterHistory, historyKey, NO_HISTORY, recordLocal } from './history.ts';
import { envelopeKey, keyOf, type Local } from './local.ts';
import {
  type Renaming,
  renameEnvelope,
  renameHistory,
  renameLocal,
  renamingsOf,
} from './renaming.ts';
import { alikeIn, type Scope } from './scope.ts';
import { type Counted, happen, type MemberEvent } from './transition.ts';

/** The result of an event: the number of the member's next state, or the rule that was broken. */
export interface EventResult {
  readonly member: number;
  readonly sent: readonly number[];
  readonly counted: readonly Counted[];
  readonly broken: string | undefined;
}

/** The things that contain names of members. */
export type CatalogKind = 'member' | 'envelope' | 'history';

/** More than the number of events that can happen to a member. */
const CODES = 2 ** 24;
/** More than the number of members that the catalog can hold. */
const MEMBERS = 2 ** 26;

export class Catalog {
  readonly #scope: Scope;
  readonly #members = new Numbered<Local>();
  readonly #envelopes = new Numbered<Envelope>();
  readonly #histories = new Numbered<ClusterHistory>();
  readonly #envelopeNumbers = new WeakMap<Envelope, number>();
  readonly #results = new Map<number, EventResult>();
  readonly #recorded = new Map<number, number>();

  /** The places of members that can be exchanged, and all ways to exchange them. */
  readonly alike: readonly number[];
  readonly renamings: readonly Renaming[];
  readonly #shapes = new Numbered<undefined>();
  readonly #shapeOf: number[] = [];
  readonly #renamed: { readonly [kind in CatalogKind]: Map<number, number> } = {
    member: new Map(),
    envelope: new Map(),
    history: new Map(),
  };

  constructor(scope: Scope) {
    this.#scope = scope;
    this.alike = alikeIn(scope);
    this.renamings = renamingsOf(scope.members, this.alike);
    this.#histories.numberOf(historyKey(NO_HISTORY), NO_HISTORY);
  }

  member(number: number): Local {
    return this.#members.at(number);
  }

  envelope(number: number): Envelope {
    return this.#envelopes.at(number);
  }

  addMember(local: Local): number {
    return this.#members.numberOf(this.#memberKey(local), local);
  }

  /**
   * Returns what happens. `code` must stand for `what`, and for nothing else that can happen to
   * this member.
   */
  happen(member: number, code: number, what: MemberEvent): EventResult {
    const key = member * CODES + code;
    const known = this.#results.get(key);
    if (known !== undefined) return known;
    const result = this.#happen(member, what);
    this.#results.set(key, result);
    return result;
  }

  /** The number of entries that are known to be committed. */
  committed(history: number): number {
    return this.#histories.at(history).committed.length;
  }

  /** Adds what this member shows to the history. Throws if the two contradict each other. */
  record(history: number, member: number): number {
    const key = history * MEMBERS + member;
    const known = this.#recorded.get(key);
    if (known !== undefined) return known;
    const next = recordLocal(this.#histories.at(history), this.member(member));
    const number = this.#histories.numberOf(historyKey(next), next);
    this.#recorded.set(key, number);
    return number;
  }

  /** A number that is equal for two members which differ only in their names. */
  shapeOf(member: number): number {
    const known = this.#shapeOf[member];
    if (known !== undefined) return known;
    const local = this.member(member);
    const keys = this.renamings.map((renaming) => this.#memberKey(renameLocal(local, renaming)));
    const shape = this.#shapes.numberOf(keys.sort()[0] ?? '', undefined);
    this.#shapeOf[member] = shape;
    return shape;
  }

  /** The number of the same thing with the names of `renamings[way]`. Way 0 changes nothing. */
  rename(kind: CatalogKind, number: number, way: number): number {
    if (way === 0) return number;
    const key = number * this.renamings.length + way;
    const known = this.#renamed[kind].get(key);
    if (known !== undefined) return known;
    const renamed = this.#rename(kind, number, this.renamings[way] ?? []);
    this.#renamed[kind].set(key, renamed);
    return renamed;
  }

  #rename(kind: CatalogKind, number: number, renaming: Renaming): number {
    if (kind === 'member') return this.addMember(renameLocal(this.member(number), renaming));
    if (kind === 'envelope') {
      return this.#addEnvelope(renameEnvelope(this.envelope(number), renaming));
    }
    const history = renameHistory(this.#histories.at(number), renaming);
    return this.#histories.numberOf(historyKey(history), history);
  }

  #memberKey(local: Local): string {
    return keyOf(local, (envelope) => this.#addEnvelope(envelope));
  }

  #happen(member: number, what: MemberEvent): EventResult {
    try {
      const { counted, local, sent } = happen(this.member(member), what, this.#scope.step);
      const numbers = sent.map((envelope) => this.#addEnvelope(envelope));
      return { member: this.addMember(local), sent: numbers, counted, broken: undefined };
    } catch (error) {
      const broken = messageOf(error);
      return { member, sent: [], counted: [], broken };
    }
  }

  #addEnvelope(envelope: Envelope): number {
    const known = this.#envelopeNumbers.get(envelope);
    if (known !== undefined) return known;
    const number = this.#envelopes.numberOf(envelopeKey(envelope), envelope);
    this.#envelopeNumbers.set(envelope, number);
    return number;
  }
}

/** Finds things by their numbers, and numbers by their keys. */
class Numbered<T> {
  readonly #things: T[] = [];
  readonly #numbers = new Map<string, number>();

  at(number: number): T {
    return this.#things[number] as T;
  }

  numberOf(key: string, thing: T): number {
    const known = this.#numbers.get(key);
    if (known !== undefined) return known;
    const number = this.#things.length;
    this.#numbers.set(key, number);
    this.#things.push(thing);
    return number;
  }
}

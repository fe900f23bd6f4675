// One client: it reads and writes keys in all the ways that exist, and reports to the referee what
// it was told.
import { CoxswainError } from '../../../../src/errors.ts';
import { jsonValues, KvClient, type KvProposer, type Written } from '../../../../src/kv/index.ts';
import type { Random } from '../../../../src/testkit/simulator/index.ts';
import { NAMESPACE, type Place } from './chronicle.ts';
import type { NodesPlan } from './plan.ts';
import type { Referee } from './referee.ts';

const KEYS: readonly string[] = ['a1', 'a2', 'a3', 'b1', 'b2'];
const WRITES = ['set', 'swap', 'swap', 'update', 'delete', 'rollback', 'lease', 'pair'] as const;
const MAX_TTL_MS = 3000;

type Kind = 'get' | (typeof WRITES)[number];

/** A call in progress. Everything that it writes has its name as content and as reason. */
interface Call {
  readonly name: string;
  readonly callAt: number;
  readonly proposer: KvProposer;
  readonly key: string;
  /** The key as this client has last seen it. */
  readonly seen: Place;
}

export class Caller {
  readonly #name: string;
  readonly #draw: Random;
  readonly #referee: Referee;
  readonly #plan: NodesPlan['clients'];
  readonly #seen = new Map<string, Place>();
  #calls = 0;

  constructor(name: string, draw: Random, referee: Referee, plan: NodesPlan['clients']) {
    this.#name = name;
    this.#draw = draw;
    this.#referee = referee;
    this.#plan = plan;
  }

  /** Makes one call through any member. Returns what it was, and how it ended. */
  async call(proposer: KvProposer): Promise<string> {
    const name = `${this.#name}/${this.#calls++}`;
    const kind = this.#draw.chance(this.#plan.reads) ? 'get' : this.#draw.pick(WRITES);
    const key = this.#draw.pick(KEYS);
    const seen = this.#seen.get(key) ?? { revision: 0, version: 0 };
    const call = { name, callAt: this.#referee.moment(), proposer, key, seen };
    try {
      if (kind === 'get') await this.#read(call);
      else if (kind === 'pair') await this.#writePair(call);
      else await this.#write(call, kind);
      return `${name} ${kind} ok`;
    } catch (error) {
      if (!(error instanceof CoxswainError)) throw error;
      if (kind !== 'get' && error.outcome === 'not-applied') this.#referee.denied(name);
      return `${name} ${kind} ${error.code}`;
    }
  }

  async #read({ callAt, key, proposer }: Call): Promise<void> {
    const consistency = this.#draw.chance(0.3) ? 'lease' : 'linearizable';
    const keys = new KvClient<string>({ proposer, namespace: NAMESPACE });
    const found = await keys.get(key, { consistency, timeoutMs: this.#plan.patienceMs });
    this.#referee.read(this.#name, callAt, key, found);
    this.#seen.set(key, found ?? { revision: 0, version: 0 });
  }

  async #write(call: Call, kind: Exclude<Kind, 'get' | 'pair'>): Promise<void> {
    const { callAt, key, name, seen } = call;
    const wanted =
      kind === 'swap' ? seen.revision : kind === 'update' || kind === 'delete' ? 'any' : undefined;
    try {
      const written = await this.#ask(call, kind);
      if (written.expired && written.version === 0) {
        this.#referee.leftAbsent(name, callAt, key);
        return;
      }
      this.#referee.acknowledged(name, callAt, { key, wanted }, written);
      this.#seen.set(key, written);
    } catch (error) {
      const isRefused = error instanceof CoxswainError && error.code === 'ERR_CONDITION';
      if (isRefused && wanted !== undefined) {
        this.#referee.told(name, callAt, { key, wanted }, false);
      }
      throw error;
    }
  }

  async #ask(call: Call, kind: Exclude<Kind, 'get' | 'pair'>): Promise<Written> {
    const { key, name, proposer, seen } = call;
    const keys = new KvClient<string>({ proposer, namespace: NAMESPACE, by: this.#name });
    const options = { reason: name, timeoutMs: this.#plan.patienceMs };
    switch (kind) {
      case 'set':
        return keys.set(key, name, options);
      case 'swap':
        return keys.set(key, name, { ...options, ifRevision: seen.revision });
      case 'update':
        return keys.update(key, name, options);
      case 'delete':
        return keys.delete(key, options);
      case 'rollback':
        return keys.rollback(key, this.#draw.integer(1, Math.max(1, seen.version)), options);
      case 'lease': {
        const grant = { type: 'grant', ttlMs: this.#draw.integer(1, MAX_TTL_MS) } as const;
        const { result } = await proposer.propose(grant, { timeoutMs: options.timeoutMs });
        const lease = result.ok ? result.lease : undefined;
        return keys.set(key, name, { ...options, lease, labels: { lease: `lease ${lease}` } });
      }
      default:
        return kind satisfies never;
    }
  }

  /** Writes two keys at once, if the first one has not changed. */
  async #writePair({ callAt, key, name, proposer, seen }: Call): Promise<void> {
    const pair = [key, this.#draw.pick(KEYS.filter((other) => other !== key))];
    const content = jsonValues<string>().encode(name);
    const writes = pair.map((each) => ({ namespace: NAMESPACE, key: each, content }));
    const conditions = [{ namespace: NAMESPACE, key, revision: seen.revision }];
    const origin = { by: this.#name, reason: name };
    const { result } = await proposer.propose(
      { type: 'write', writes, conditions, ...origin },
      { timeoutMs: this.#plan.patienceMs },
    );
    if (!result.ok) {
      this.#referee.denied(name);
      // A refused write returns the present state.
      if (result.reason === 'condition') {
        this.#referee.told(name, callAt, { key: result.key }, result.revision);
      }
      return;
    }
    for (const [at, each] of pair.entries()) {
      const wanted = at === 0 ? seen.revision : undefined;
      const written = { revision: result.revision - 1 + at, version: result.versions?.[at] ?? 0 };
      this.#referee.acknowledged(name, callAt, { key: each, wanted }, written);
      this.#seen.set(each, written);
    }
  }
}

// The one way from a request to the node. Every command and query passes its checks here.
import type { Proposed, ReadOptions, WaitOptions } from '../contracts/index.ts';
import { DESCRIBE, isCall, type MachineCall, type MachineDescription } from '../defined/index.ts';
import { CoxswainError } from '../errors.ts';
import { type KvAnswer, type KvCommand, KvMachine, type KvQuery } from '../kv/index.ts';
import { isPlainObject } from '../lib/check-arguments.ts';
import type { SequenceName } from '../raft/index.ts';
import {
  checkCommandRights,
  checkQueryRights,
  denied,
  requireLease,
  requireNamespace,
  requireRight,
  setAuthor,
} from './access/rights.ts';
import type { Principal } from './access/tokens.ts';
import type { ApiHandlerOptions, ServedNode } from './options.ts';
import { badRequest } from './responses.ts';

/** A page of keys has at most this many. It ends once its contents have `PAGE_BYTES`. */
const PAGE_KEYS = 1000;
const PAGE_BYTES = 4 * 1024 * 1024;
const ANY_QUERY: KvQuery = { type: 'lock', lock: '' };

/** A call of a defined machine. `machine` is its name in a cluster, if it has one. */
interface DefinedCall {
  readonly machine: string | undefined;
  readonly call: MachineCall;
}

export class Gateway {
  readonly node: ServedNode;
  readonly #keys: KvMachine | undefined;
  /** The commands in the code of each defined machine, which cannot change while it runs. */
  readonly #commands = new Map<string | undefined, ReadonlySet<string>>();

  constructor({ machine, node }: ApiHandlerOptions) {
    this.node = node;
    this.#keys = machine instanceof KvMachine ? machine : undefined;
  }

  /** Throws ERR_INVALID_OPTION if the member runs a defined machine alone. */
  get keys(): KvMachine {
    if (this.#keys !== undefined) return this.#keys;
    throw badRequest('this member has no keys and locks, because its machine is not a KvMachine');
  }

  get revision(): number {
    return this.#keys?.revision ?? 0;
  }

  /** Resolves when this member has applied all that the cluster had acknowledged at the call. */
  async catchUp(wait: WaitOptions): Promise<void> {
    await this.node.read((this.#keys === undefined ? DESCRIBE : ANY_QUERY) as never, wait);
  }

  /** Proposes under `name` in a session, or else at most once. It may also throw. */
  propose(
    principal: Principal,
    command: unknown,
    wait: WaitOptions,
    name?: SequenceName,
  ): Promise<Proposed<unknown>> {
    const { node } = this;
    const send = () =>
      name === undefined
        ? node.propose(command as never, wait)
        : node.relay.propose(name, command as never, wait);
    const checking = this.#checkCommand(principal, command, wait);
    return checking === undefined ? send() : checking.then(send);
  }

  /** It may also throw. */
  read(principal: Principal, query: unknown, options: ReadOptions): Promise<unknown> {
    const isVersions = isPlainObject(query) && query['type'] === 'machine-versions';
    if (isVersions || this.#definedCall(principal, query) !== undefined) {
      return this.node.read(query as never, options);
    }
    return this.readKeys(principal, query as KvQuery, options);
  }

  async readKeys(principal: Principal, query: KvQuery, options: ReadOptions): Promise<KvAnswer> {
    const { keys } = this;
    const leases = checkQueryRights(principal, query);
    const isLong = query.type === 'list' && query.limit > PAGE_KEYS;
    const asked = isLong ? { ...query, limit: PAGE_KEYS } : query;
    const answer = (await this.node.read(asked as never, options)) as KvAnswer;
    for (const lease of leases) requireLease(principal, keys, lease);
    return query.type === 'list' ? shortened(answer) : answer;
  }

  /** Returns a promise only if the check has to wait. */
  #checkCommand(
    principal: Principal,
    command: unknown,
    wait: WaitOptions,
  ): Promise<void> | undefined {
    const defined = this.#definedCall(principal, command);
    if (defined !== undefined) {
      requireRight(principal, 'write');
      const isKnown = this.#commands.get(defined.machine)?.has(defined.call[0]) === true;
      return isKnown ? undefined : this.#checkDefined(defined, wait);
    }
    const { keys } = this;
    const leases = checkCommandRights(principal, command as KvCommand);
    setAuthor(principal, command as KvCommand);
    if (leases.length === 0 || principal.namespaces === undefined) return undefined;
    return this.catchUp(wait).then(() => {
      for (const lease of new Set(leases)) requireLease(principal, keys, lease);
    });
  }

  /** Every member would stop at a command that its code lacks, so none may enter the log. */
  async #checkDefined({ call, machine }: DefinedCall, wait: WaitOptions): Promise<void> {
    const query = machine === undefined ? DESCRIBE : { type: 'machine', machine, call: DESCRIBE };
    const reply = await this.node.read(query as never, wait);
    const [, { commands }] = reply as readonly [unknown, MachineDescription];
    this.#commands.set(machine, new Set(commands));
    if (commands.includes(call[0])) return;
    const message = `${call[0]}: the state machine of this member has no such command`;
    const details = { outcome: 'not-applied', retryable: true } as const;
    throw new CoxswainError('ERR_VERSION_UNSUPPORTED', message, details);
  }

  /** Returns undefined for the commands and queries of keys. Checks the machine's namespace. */
  #definedCall(principal: Principal, value: unknown): DefinedCall | undefined {
    if (isCall(value)) {
      if (principal.namespaces === undefined) return { machine: undefined, call: value };
      throw denied('a machine without a name needs a token for all namespaces');
    }
    if (!isPlainObject(value) || value['type'] !== 'machine') return undefined;
    const { call, machine } = value;
    if (typeof machine !== 'string' || !isCall(call)) throw badRequest('the call is malformed');
    requireNamespace(principal, machine);
    return { machine, call };
  }
}

function shortened(answer: KvAnswer): KvAnswer {
  let bytes = 0;
  for (const [at, { content }] of answer.versions.entries()) {
    if (bytes >= PAGE_BYTES)
      return { ...answer, versions: answer.versions.slice(0, at), more: true };
    bytes += content?.length ?? 0;
  }
  return answer;
}

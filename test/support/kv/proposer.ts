// Clients of a machine without a cluster: everything at once, as if the log had one member.
import type { Proposed } from 'coxswain';
import {
  KvClient,
  type KvClientOptions,
  type KvCommand,
  type KvProposer,
  type KvQuery,
  type KvResult,
} from 'coxswain/kv';
import { TestMachine } from './machine.ts';

export function proposerOf(kv: TestMachine): KvProposer {
  let index = 0;
  return {
    propose: async (command: KvCommand): Promise<Proposed<KvResult>> => {
      return { result: kv.apply(command), index: ++index, term: 1 };
    },
    read: async (query: KvQuery) => kv.machine.query(query),
  };
}

export interface SetUp<V> {
  readonly kv: TestMachine;
  readonly client: KvClient<V>;
}

export async function setUp<V = unknown>(
  settings: Parameters<typeof TestMachine.create>[0] = {},
  options: Partial<KvClientOptions<V>> = {},
): Promise<SetUp<V>> {
  const kv = await TestMachine.create(settings);
  const client = new KvClient<V>({
    proposer: proposerOf(kv),
    machine: kv.machine,
    namespace: 'n',
    ...options,
  });
  return { kv, client };
}

// A proposer that refuses long commands, as a node does.
import { CoxswainError, msgpack } from 'coxswain';
import type { KvCommand } from 'coxswain/kv';
import type { SyncProposer } from 'coxswain/sync';

const codec = msgpack<KvCommand>();

export function limited(limit: { bytes: number }): (proposer: SyncProposer) => SyncProposer {
  return (proposer) => ({
    ...proposer,
    propose: async (command) => {
      const { length } = codec.encode(command);
      if (length <= limit.bytes) return proposer.propose(command);
      const message = `the command takes ${length} bytes; limits.maxCommandBytes is ${limit.bytes}`;
      throw new CoxswainError('ERR_COMMAND_TOO_LARGE', message, { outcome: 'not-applied' });
    },
  });
}

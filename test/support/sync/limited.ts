// A proposer that refuses long commands, as a node does.
import { CoxswainError, msgpack } from 'coxswain';
import type { KvCommand } from 'coxswain/kv';
import type { SyncProposer } from 'coxswain/sync';

const codec = msgpack<KvCommand>();

/** `isBeyondChunks`: each transaction counts as longer than the 32 MiB that chunks carry. */
export function limited(limit: {
  bytes: number;
  isBeyondChunks?: boolean;
}): (proposer: SyncProposer) => SyncProposer {
  return (proposer) => ({
    ...proposer,
    propose: async (command) => {
      const { length } = codec.encode(command);
      const isBeyond = limit.isBeyondChunks && command.type === 'chunk';
      const sent = isBeyond ? { ...command, length: 2 ** 25 + 1 } : command;
      if (length <= limit.bytes) return proposer.propose(sent);
      const message = `the command takes ${length} bytes; limits.maxCommandBytes is ${limit.bytes}`;
      throw new CoxswainError('ERR_COMMAND_TOO_LARGE', message, { outcome: 'not-applied' });
    },
  });
}

// Sessions of clients in other processes. Such a client numbers its commands itself, and may send
// the same one through any member, so a member keeps nothing about the session but the log's table.
import type { Proposed, WaitOptions } from '../../contracts/index.ts';
import {
  Body,
  CopyRoom,
  decodeCopy,
  encodeSessionClose,
  type SessionAnswer,
} from '../../formats/index.ts';
import type { SequenceName, Sessions } from '../../raft/index.ts';
import type { NodeStatus } from '../observe/status.ts';
import type { NodeSessionParts } from './node-session.ts';

/** @internal */
export interface SessionRelay<C, R> {
  /** Resolves with the id of a new session. */
  open(options: WaitOptions): Promise<number>;
  /** The outcome of an error is that of this call alone, not of others with the same name. */
  propose(name: SequenceName, command: C, options: WaitOptions): Promise<Proposed<R>>;
  /** The result of the command with this name, if this member has applied it and still has that. */
  recall(name: SequenceName): Proposed<R> | undefined;
  close(session: number, options: WaitOptions): Promise<void>;
  /** Throws ERR_COMMAND_TOO_LARGE if `propose` would. */
  checkLength(command: C): void;
  /** The fields of the status that go into each response. A whole status is too costly for that. */
  standing(): Pick<NodeStatus, 'applied' | 'cluster' | 'role' | 'running'>;
}

const NO_RESULT = new Uint8Array(0);

/** The methods throw for invalid arguments, and when the node has ended. */
export function createRelay<C, R>(
  { calls, checkWait, requests, results }: NodeSessionParts<C, R>,
  { open, standing }: Pick<SessionRelay<C, R>, 'open' | 'standing'>,
  sessions: { readonly table: Sessions },
): SessionRelay<C, R> {
  const room = new CopyRoom();
  // The bytes belong to the session table.
  const proposedOf = ({ index, result = NO_RESULT, term }: Omit<SessionAnswer, 'applied'>) => {
    return { result: decodeCopy(results, result, room), index, term };
  };
  const read = (answer: Proposed<unknown>) => proposedOf(answer.result as SessionAnswer);
  return {
    open,
    standing,
    checkLength: (command) => void requests.encode(command),
    propose: (name, command, options) => {
      const wait = checkWait('propose', options);
      const body = requests.inSession(name, requests.encode(command));
      const entry = { kind: 'session-command', body } as const;
      return calls.call(
        { entry, sequence: undefined, read, onEnd: nothing, isRelayed: true },
        wait,
      );
    },
    recall: ({ sequence, session }) => {
      const kept = sessions.table.open.get(session)?.kept.get(sequence);
      return kept?.result && proposedOf(kept);
    },
    close: (session, options) => {
      const entry = { kind: 'session-close', body: Body.of(encodeSessionClose(session)) } as const;
      const wait = checkWait('close', options);
      return calls.call({ entry, sequence: undefined, read: nothing, onEnd: nothing }, wait);
    },
  };
}

function nothing(): undefined {
  return undefined;
}

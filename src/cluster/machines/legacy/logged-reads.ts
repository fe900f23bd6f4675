// The queries of a stand-in. They go through the log, so the leader answers them: a member with the
// code of the active version, if one runs.
import type { ReadOptions } from '../../../contracts/index.ts';
import { CoxswainError } from '../../../errors.ts';
import { pause } from '../../../host/index.ts';
import type { ReadHooks } from '../../../machines/abilities/index.ts';
import {
  isWithheld,
  kindOfCall,
  type MachineReply,
  refusalIn,
} from '../../../machines/defined/index.ts';
import { type CustomCall, isCustomCall } from '../core/commands.ts';
import type { SupervisedMachine } from '../core/supervised-machine.ts';
import type { SupervisionDeps } from '../supervision/dependencies.ts';

interface LoggedRead {
  readonly query: CustomCall;
  readonly options: ReadOptions & { readonly timeoutMs: number };
  /** Is asked before each attempt. */
  readonly mustAsk: () => boolean;
  readonly readHere: (options: ReadOptions) => Promise<unknown>;
}

const RETRY_MS = 20;

/** The route of every read on a member whose code may be a stand-in. */
export function routeOfStandIn(
  deps: SupervisionDeps,
  isAskedElsewhere: (supervised: SupervisedMachine) => boolean,
): ReadHooks['route'] {
  return (query, options, readHere) => {
    if (!isCustomCall(query) || kindOfCall(query.call) !== 'query') return readHere(options);
    const mustAsk = () => {
      const supervised = deps.machine.find(query.machine);
      return supervised !== undefined && isAskedElsewhere(supervised);
    };
    const timed = { ...options, timeoutMs: options?.timeoutMs ?? deps.requestTimeoutMs };
    const elsewhere = () =>
      mustAsk() ? readThroughLog(deps, { query, options: timed, mustAsk, readHere }) : undefined;
    // A member that has just started learns only during the read who else runs.
    return elsewhere() ?? readHere(options).then((answer) => elsewhere() ?? answer);
  };
}

async function readThroughLog(
  { clock, node }: SupervisionDeps,
  { mustAsk, options, query, readHere }: LoggedRead,
): Promise<unknown> {
  const { signal } = options;
  const dueMs = clock.now() + options.timeoutMs;
  const leftMs = () => Math.max(1, Math.ceil(dueMs - clock.now()));
  while (mustAsk()) {
    // A leader that is gone takes no more than the election that follows.
    const timeoutMs = Math.min(leftMs(), node.status().electionTimeoutMs[0]);
    try {
      const { index, result } = await node.propose(query, { signal, timeoutMs });
      const refusal = refusalIn(result as MachineReply);
      // Only newer code has this query.
      if (refusal?.reason === 'unknown') break;
      if (isWithheld(result))
        throw new CoxswainError('ERR_DIVERGED', `${refusal?.message}`, { retryable: true });
      // A later query may be answered here, and must not go back.
      await node.waitFor({ applied: index }, { signal, timeoutMs: leftMs() });
      return result;
    } catch (error) {
      if (!(error instanceof CoxswainError)) throw error;
      const { cause, code, message, retryable } = error;
      if (!retryable || signal?.aborted || leftMs() <= RETRY_MS) {
        throw new CoxswainError(code, message, { outcome: 'not-applied', retryable, cause });
      }
      await pause(clock, RETRY_MS, signal);
    }
  }
  return readHere({ ...options, timeoutMs: leftMs() });
}

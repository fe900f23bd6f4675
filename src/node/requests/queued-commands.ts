// Looks into the command of a proposal that has not entered the log yet.
import type { Codec } from '../../contracts/index.ts';
import { decodePlaced, SESSION_COMMAND_BYTES } from '../../formats/index.ts';
import type { LeaseAction, LeasingMachine } from '../../machines/abilities/index.ts';
import type { Ticket } from './ticket.ts';

type QueuedCommand = Pick<Ticket, 'body' | 'kind'>;

export interface LeaseCommandOptions {
  readonly codec: { readonly command: Pick<Codec<unknown>, 'decode'> };
  readonly stateMachine: LeasingMachine;
}

export const MALFORMED: unique symbol = Symbol('malformed');

export function commandOf<C>(
  codec: Pick<Codec<C>, 'decode'>,
  { body, kind }: QueuedCommand,
): C | typeof MALFORMED {
  try {
    const header = headerOf(kind);
    return decodePlaced(codec, body.block, body.at + header, body.length - header);
  } catch {
    return MALFORMED;
  }
}

/** Where its command begins in its block. */
export function startOf({ body, kind }: QueuedCommand): number {
  return body.at + headerOf(kind);
}

export function leaseActionIn(
  { codec, stateMachine }: LeaseCommandOptions,
  proposal: QueuedCommand,
): LeaseAction | undefined {
  if (proposal.kind !== 'command' && proposal.kind !== 'session-command') return undefined;
  const command = commandOf(codec.command, proposal);
  return command === MALFORMED ? undefined : stateMachine.leaseActionOf(command);
}

function headerOf(kind: Ticket['kind']): number {
  return kind === 'command' ? 0 : SESSION_COMMAND_BYTES;
}

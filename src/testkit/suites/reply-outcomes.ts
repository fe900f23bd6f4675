// Compares the replies that two builds give to one call.
import { inspect, isDeepStrictEqual } from 'node:util';
import { messageOf } from '../../lib/error-helpers.ts';
import {
  type MachineCall,
  type MachineReply,
  nameOfCall,
  openReply,
  refusalIn,
} from '../../machines/index.ts';

export function differenceOf(call: MachineCall, one: unknown, other: unknown): string | undefined {
  const [before, after] = [outcomeOf(one), outcomeOf(other)];
  if (isDeepStrictEqual(before.compared, after.compared)) return undefined;
  return `'${nameOfCall(call)}' ${after.text}, but the earlier build ${before.text}`;
}

/** Members compare the name and the code of an error, but not its message. */
export function outcomeOf(reply: unknown): { readonly compared: unknown; readonly text: string } {
  try {
    const value = openReply('it', reply as MachineReply);
    return { compared: { value }, text: `gives ${inspect(value, { breakLength: Infinity })}` };
  } catch (error) {
    const { code, name } = error as Error & { code?: unknown };
    return { compared: { code, name }, text: `throws ${name}: ${messageOf(error)}` };
  }
}

export function isRemoved(reply: unknown): boolean {
  return refusalIn(reply as MachineReply)?.reason === 'unknown';
}

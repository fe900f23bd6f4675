// What a handler knows about the named machines of `openCluster`.
import type { ReadOptions } from '../contracts/index.ts';
import type { MachineCall } from '../machines/defined/index.ts';
import { denied } from './access/rights.ts';

/** @internal */
export interface ServedMachine {
  readonly commands: readonly string[];
  readonly queries: readonly string[];
  /** Calls a command or a query as this member's own code would, with the check of its input. */
  readonly call: (name: string, input: unknown, options: ReadOptions) => Promise<unknown>;
  /** Undefined for a defined machine. */
  readonly handWritten?: {
    readonly hasSchema: boolean;
    /** Returns the call with the schema's output. Throws or rejects with ERR_INVALID_INPUT. */
    readonly check: (command: unknown) => MachineCall | PromiseLike<MachineCall>;
  };
}

/** @internal */
export type ServedMachines = ReadonlyMap<string, ServedMachine>;

/** A command that makes `apply` throw stops every member, so none may arrive unchecked. */
export function requireSchema(name: string, { handWritten }: ServedMachine): void {
  if (handWritten?.hasSchema !== false) return;
  throw denied(
    `the machine '${name}' is written by hand and has no schema for its commands, so only ` +
      'members may call it. Declare a Standard Schema as its property input, as in ' +
      'readonly input = z.number()',
  );
}

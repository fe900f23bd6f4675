// Three members with their default options, and a worker that makes the transfers.
import { findAddresses } from '../processes/addresses.ts';
import type { BenchProcess } from '../processes/bench-process.ts';
import { foldersIn, startScript } from '../processes/contenders.ts';
import type { ProcessGroup } from '../processes/process-group.ts';
import type { BankMode } from './bank.ts';

export interface TransferSystem {
  readonly name: string;
  /** True if its servers have processes whose CPU time is not counted. */
  readonly hidesCpu?: boolean;
  /** True if its servers run in Node.js, and so need a longer warm-up. */
  readonly isCompiledLate?: boolean;
  /** Resolves with the process that takes a `TransferLoad`. */
  start(group: ProcessGroup, root: string): Promise<BenchProcess>;
}

const PROCESS = new URL('./bank-process.ts', import.meta.url);

export interface BankVariant {
  /** With these, the processes may load another build. */
  readonly nodeFlags?: readonly string[];
  /** More options for each member, given the folder of the system. */
  readonly options?: (root: string) => object;
}

export function coxswainBank(
  name: string,
  mode: BankMode,
  { nodeFlags = [], options: more }: BankVariant = {},
): TransferSystem {
  const start: TransferSystem['start'] = async (group, root) => {
    const folders = foldersIn(root);
    const addresses = [...(await findAddresses(2 * folders.length))];
    const http = addresses.splice(folders.length);
    const members = addresses.map((address, at) => ({ id: `m${at}`, address }));
    const run = (options: object) =>
      startScript(group, PROCESS, [mode, JSON.stringify(options)], nodeFlags);
    const started = folders.map((data, at) =>
      run({ id: `m${at}`, data, members, http: http[at], ...more?.(root) }),
    );
    await Promise.all(started.map((member) => member.ready()));
    const worker = run({ urls: http.map((address) => `http://${address}`) });
    await worker.ready();
    return worker;
  };
  return { name, start, isCompiledLate: true };
}

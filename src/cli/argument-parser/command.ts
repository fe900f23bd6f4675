// What a command of `npx coxswain` declares, and what it is given.
import { readFileSync } from 'node:fs';
import { jsonLine } from './table.ts';

/** 0: done. 1: the key does not exist, or a condition is not met. 2: failed. 3: unknown outcome. */
export type CommandExit = 0 | 1 | 2 | 3;

export interface Output {
  /** Writes to stdout, and resolves when more can be written. */
  readonly print: (text: string) => Promise<void>;
  /** Writes to stderr. */
  readonly complain: (text: string) => Promise<void>;
}

/** The process, as far as commands use it. */
export interface Terminal extends Output {
  readonly print: (output: string | Uint8Array) => Promise<void>;
  readonly stdin: () => AsyncIterable<Uint8Array>;
  readonly env: Readonly<Record<string, string | undefined>>;
  /** True if the process runs nothing but this command. */
  readonly ownsProcess?: boolean;
  /** True if stdout is a terminal. */
  readonly isInteractive: boolean;
  /** Replaces the line of progress, if stderr is a terminal. */
  readonly progress: (text: string) => void;
  /** From this call on, SIGINT and SIGTERM abort the signal instead of ending the process. */
  readonly catchSignals: () => AbortSignal;
}

export interface Flag {
  /** What the help calls its value. A switch has none. */
  readonly value?: string;
  readonly help: string;
  readonly isRequired?: true;
}

export type Flags = Readonly<Record<string, Flag>>;

export interface CliCommand<T extends Output = Terminal> {
  /** The arguments, such as `NAMESPACE/KEY [VALUE]`. Those in brackets are optional. */
  readonly takes: string;
  readonly summary: string;
  readonly flags: Flags;
  /** The flag or variable for each option of the library that has another name here. */
  readonly optionNames?: Readonly<Record<string, string>>;
  /** Follows the flags in the help. */
  readonly notes?: string;
  /** True if it may load code of the user, whose timers and sockets must not outlast it. */
  readonly isFinal?: boolean;
  readonly run: (call: Invocation<T>) => Promise<CommandExit | undefined>;
}

export class CommandUsageError extends Error {}

/** A command as it was typed. */
export class Invocation<T extends Output = Terminal> {
  readonly terminal: T;
  readonly args: readonly string[];
  readonly #values: Readonly<Record<string, unknown>>;

  constructor(terminal: T, args: readonly string[], values: Record<string, unknown>) {
    this.terminal = terminal;
    this.args = args;
    this.#values = values;
  }

  has(flag: string): boolean {
    return this.#values[flag] !== undefined;
  }

  text(flag: string): string | undefined {
    return this.#values[flag] as string | undefined;
  }

  required(flag: string): string {
    const text = this.text(flag);
    if (text === undefined) throw new CommandUsageError(`--${flag} is missing`);
    return text;
  }

  /** Reads the file that a required flag names. */
  file(flag: string): Buffer {
    const path = this.required(flag);
    try {
      return readFileSync(path);
    } catch (error) {
      // The "path" may be a private key, so the message has only the code.
      const { code } = error as NodeJS.ErrnoException;
      throw new CommandUsageError(`the file in --${flag} cannot be read (${code})`);
    }
  }

  number(flag: string): number | undefined {
    const text = this.text(flag);
    return text === undefined ? undefined : wholeNumberIn(`--${flag}`, text);
  }

  /** Splits the first argument at its first slash. The key may be empty, as a prefix. */
  prefix(): { readonly namespace: string; readonly key: string } {
    const [namespace = '', ...rest] = (this.args[0] ?? '').split('/');
    if (namespace !== '') return { namespace, key: rest.join('/') };
    throw new CommandUsageError(`'${this.args[0]}' must begin with a namespace, as in flags/beta`);
  }

  key(): { readonly namespace: string; readonly key: string } {
    const name = this.prefix();
    if (name.key !== '') return name;
    throw new CommandUsageError(`'${this.args[0]}' needs a namespace and a key, as in flags/beta`);
  }

  /** Prints the value with `--json`, and otherwise the text. */
  async report(value: unknown, text: string): Promise<undefined> {
    await this.terminal.print(this.has('json') ? jsonLine(JSON.stringify(value)) : `${text}\n`);
  }
}

export function wholeNumberIn(name: string, text: string): number {
  if (/^\d{1,15}$/.test(text)) return Number(text);
  throw new CommandUsageError(`${name} takes a whole number, not '${text}'`);
}

// Describes the code of a defined machine, so that a change can be named. A fingerprint is only a
// hint: a bundler changes the text of a function, and a helper function changes without it.
import { createHash } from 'node:crypto';
import type { CheckedDefinition } from './check-definition.ts';

/** @internal */
export interface MachineCode {
  readonly version: number;
  /** The fingerprint of the first state. */
  readonly state: string;
  readonly commands: readonly (readonly [name: string, since: number, fingerprint: string])[];
}

const COMMENTS = /\/\*[\s\S]*?\*\/|(?<=^|\s)\/\/.*/gm;
const UNREPEATABLE = /\bDate\.now\(|\bnew Date\(\s*\)|\bMath\.random\(|\brandomUUID\)?\(/;

export function codeOf({ commands, version }: CheckedDefinition, first: Uint8Array): MachineCode {
  return {
    version,
    state: fingerprintOf(first),
    commands: [...commands].map(([name, { run, since }]) => {
      return [name, since, fingerprintOf(sourceOf(run).replace(/\s+/g, ' '))];
    }),
  };
}

/** Returns a warning if a command reads the clock or draws a random number by itself. */
export function findUnrepeatable({ commands }: CheckedDefinition): string | undefined {
  const found = [...commands].flatMap(([name, { run }]) => {
    const [call] = UNREPEATABLE.exec(sourceOf(run)) ?? [];
    return call === undefined ? [] : [`'${name}' calls ${call.replace(/\)?\(.*/s, '()')}`];
  });
  if (found.length === 0) return undefined;
  return (
    `defineMachine: the command ${found.join(', and ')}, which gives each member another value. ` +
    'Use context.wallMs, context.timeMs or context.random(), or pass the value as the input'
  );
}

function sourceOf(run: unknown): string {
  return Function.prototype.toString.call(run).replace(COMMENTS, '');
}

function fingerprintOf(content: string | Uint8Array): string {
  return createHash('sha256').update(content).digest('hex').slice(0, 12);
}

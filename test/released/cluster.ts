// The custom machine in the folder that make-cluster.ts has written.
import { defineMachine } from 'coxswain';

export const ledgerOf = (version: number) =>
  defineMachine({
    version,
    state: (): string[] => [],
    migrate: version === 1 ? undefined : (notes) => void notes.push('migrated'),
    commands: { note: (notes, text: string) => notes.push(text) },
    queries: { notes: (notes) => notes, version: (_, __, context) => context.machineVersion },
  });

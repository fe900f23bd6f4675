// Runs code as a step of a machine would run under some version of the keys.
import { IndexBuilds } from '../../../src/machines/hosting/core/index-builds.ts';

export function recordingScope(keysVersion: number) {
  const warnings: string[] = [];
  const scope = new IndexBuilds((_, message) => warnings.push(message));
  return { warnings, run: <R>(step: () => R): R => scope.run(keysVersion, step, undefined) };
}

// Finds the calls that a new version gives another input, while the previous version may run them.
//
// A caller checks an input by the schema in its own build. Until the new version is active, the
// function of the previous version gets that input, and may ignore or misread a new field.
import { isSameSchema } from '../../../host/index.ts';
import type { CheckedDefinition } from './check-definition.ts';

/** Returns a warning for each such call. `given` is the argument of `defineMachine`. */
export function* findChangedInputs(checked: CheckedDefinition, given: unknown): Generator<string> {
  const { previous, version } = checked;
  if (typeof previous !== 'object') return;
  for (const kind of ['commands', 'queries'] as const) {
    for (const [name, { input, since }] of checked[kind]) {
      const isDecided = Object(given)[kind][name].since !== undefined;
      if (isDecided || input === undefined || since === version) continue;
      const earlier = previous[kind].get(name)?.input;
      if (earlier !== undefined && isSameSchema(earlier, input)) continue;
      const remedy =
        kind === 'commands'
          ? `Give the command since: ${version}, so that only version ${version} runs it`
          : 'Give the changed query a new name';
      yield `defineMachine: ${kind}.${name} has another input schema than in previous, and ` +
        `during a rollout, version ${previous.version} gets the new input. ${remedy}. If both ` +
        `versions understand both inputs, write since: ${since}`;
    }
  }
}

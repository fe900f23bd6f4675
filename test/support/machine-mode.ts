// A test that is not about one mode of defined machines runs in both: strict in its usual
// project, and again in the project `legacy`. That project has each file that imports this module,
// directly or through a helper.
import { defineMachine } from 'coxswain';
import { test } from 'vitest';

export const IS_LEGACY = process.env['MACHINE_MODE'] === 'legacy';

/** `defineMachine` in the mode of this run, unless the definition names its mode. */
export const defineInMode = ((definition) =>
  defineMachine({
    ...(IS_LEGACY || 'transactional' in definition ? {} : { strict: true }),
    ...definition,
  })) as typeof defineMachine;

const absent = Object.assign(() => {}, { each: () => () => {} });

/**
 * A test of what only legacy machines do, such as diverging, or writing megabytes in one
 * command. Only the legacy run has such a test.
 */
export const legacyTest = (IS_LEGACY ? test : absent) as typeof test;

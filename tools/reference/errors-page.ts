// Writes docs/reference/errors.md from the comments in src/errors.ts: for each error code, what
// happened, what became of the command, and what to do.
import type { Source } from '../tidy/tree.ts';
import { readUnion } from './comments.ts';
import { code, GENERATED } from './markdown.ts';

const INTRODUCTION = [
  'An error that your own command or query throws reaches the caller as a `MachineError`, which ' +
    'has no `outcome`. Every other error is a `CoxswainError`. ' +
    'Its `code` says why the call failed, and its `outcome` says ' +
    'what became of the command:',
  [
    '- `not-applied` is a promise that the command was not and never will be applied.',
    '- `unknown` means that it may have been applied, or may be applied later. A second `propose`',
    '  can apply it twice. Commands of a [session](../guide/interfaces.md#sessions)',
    '  are applied once, however often they are sent.',
    '- `applied` means that it was applied, and only its result is missing.',
  ].join('\n'),
  '`retryable` says that the same call may succeed later. For each code, this page says what ' +
    'happened, and for each outcome what to do.',
];

/** What a comment says about one outcome: `- outcome, retryable: what to do`. */
const CASE = /^- (`not-applied`|`unknown`|`applied`|no command)(, retryable)?: \S/;

export function writeErrors(sources: readonly Source[]): string {
  const source = sources.find(({ path }) => path === 'src/errors.ts');
  if (source === undefined) throw new Error('there is no src/errors.ts');
  return [
    '# Errors',
    GENERATED,
    ...INTRODUCTION,
    ...readUnion(source, 'ErrorCode').map(([name, text]) => writeError(name, text)),
  ].join('\n\n');
}

function writeError(name: string, text: string): string {
  const [happened = '', ...cases] = text.split('\n');
  if (happened === '' || happened.startsWith('- ')) {
    throw new Error(`src/errors.ts does not say what happened when a call fails with ${name}`);
  }
  if (cases.length === 0 || !cases.every((each) => CASE.test(each))) {
    throw new Error(`src/errors.ts does not say what to do for each outcome of ${name}`);
  }
  const items = cases.map((each) => each.replace(/^- (.+?): /, '- **$1**: '));
  return [`## ${code(name)}`, happened, items.join('\n')].join('\n\n');
}

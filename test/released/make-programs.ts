// Stores the examples of the last release, and the names that its guides show.
// tsx test/released/make-programs.ts CHECKOUT
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { LAST_RELEASE } from '../../tools/upgrade/builds.ts';
import { RELEASED_EXAMPLES, SHOWN_NAMES } from '../../tools/verify/released-examples.ts';
import { shownNames } from './shown-names.ts';

const paths = ['tsconfig.json', 'examples'];
execFileSync('git', ['archive', '-9', `--output=${RELEASED_EXAMPLES}`, LAST_RELEASE, ...paths]);
writeFileSync(SHOWN_NAMES, `${shownNames(process.argv[2]).join('\n')}\n`);

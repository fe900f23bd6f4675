// Runs an example: npm run example -- [NAME] [ARGUMENTS], or npm run example -- --list
import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { chooseExample, nameOf } from './choose-example.ts';

const EXAMPLES = new URL('../../examples/', import.meta.url);
/** These examples need built files: the inspector's page, and the package's command. */
const BUILDS: Readonly<Record<string, string>> = {
  deployment: '../prepare/main.js',
  inspector: '../page/main.js',
  'three-processes': '../prepare/main.js',
};
const folders = readdirSync(EXAMPLES)
  .filter((name) => /^\d+-/.test(name))
  .sort();

/** Each name, with the need that its row in the examples' README begins with. */
function listExamples(): string {
  const rows = readFileSync(new URL('README.md', EXAMPLES), 'utf8').split('\n');
  const width = Math.max(...folders.map((folder) => nameOf(folder).length));
  const lines = folders.map((folder) => {
    const need = rows.find((row) => row.includes(`| [${folder}](`))?.split('|')[1] ?? '';
    return `  ${nameOf(folder).padEnd(width)}  ${need.trim()}`;
  });
  return ['npm run example -- NAME, if you need', '', ...lines].join('\n');
}

const typed = process.argv.slice(2);
const choice = chooseExample(folders, typed);
if (typed[0] === '--list') console.log(listExamples());
else if (choice === undefined) {
  console.error(`There is no example '${typed[0]}'.\n\n${listExamples()}`);
  process.exitCode = 2;
} else {
  const main = new URL(`${choice.folder}/main.ts`, EXAMPLES);
  const build = BUILDS[nameOf(choice.folder)];
  if (build !== undefined) {
    const script = fileURLToPath(new URL(build, import.meta.url));
    execFileSync(process.execPath, [script], { stdio: 'inherit' });
  }
  process.argv.splice(1, Number.POSITIVE_INFINITY, fileURLToPath(main), ...choice.args);
  await import(main.href);
}

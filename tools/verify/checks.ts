// The table of static checks. Each command runs in a shell, in the root of the repository.

export interface Check {
  readonly commands: readonly string[];
  /** True if the package has to be built first. */
  readonly readsDist?: true;
}

export const TSC = 'node_modules/typescript-7/bin/tsc';
const PROJECTS = ['tsconfig.json', 'tsconfig.dev.json', 'tsconfig.pure.json', 'src/inspector/page'];
const ATTW =
  'node --max-semi-space-size=64 --import ./tools/verify/cache-directories.js ' +
  'node_modules/.bin/attw';

export const CHECKS: Readonly<Record<string, Check>> = {
  types: { commands: PROJECTS.map((project) => `node ${TSC} -p ${project}`) },
  package: {
    commands: [
      `npm_config_ignore_scripts=true ${ATTW} --pack . --profile esm-only`,
      'publint --strict',
    ],
    readsDist: true,
  },
  structure: { commands: ['tsx tools/tidy/main.ts', 'knip'] },
  released: { commands: ['tsx tools/verify/released-programs.ts'], readsDist: true },
  declarations: {
    commands: ['tsx --max-semi-space-size=64 tools/verify/declarations.ts'],
    readsDist: true,
  },
  docs: { commands: ['typedoc --emit none'] },
  style: { commands: ['biome ci .'] },
};

// The commands behind `npm run tool`. Each runs in a shell, and its last program gets the
// arguments.

export interface Tool {
  readonly purpose: string;
  readonly command: string;
}

const BUILD = 'npm run -s build:code';
const FROM_SOURCES = 'tsx --tsconfig tsconfig.dev.json';
const PROPERTIES = 'unit/versions unit/conflicts unit/reconcile unit/sync';

export const TOOLS: Readonly<Record<string, Tool>> = {
  reference: { purpose: 'writes docs/reference', command: 'tsx tools/reference/main.ts' },
  plots: { purpose: 'draws the plots of the manual', command: 'tsx tools/plots/main.ts' },
  page: { purpose: "builds the inspector's page", command: 'node tools/page/main.js' },
  playground: {
    purpose: 'writes docs/playground.html',
    command: 'node tools/page/write-playground.js docs/playground.html',
  },
  share: {
    purpose: 'runs one share of the tests, as CI does',
    command: 'node tools/prepare/main.js && tsx tools/share/main.ts',
  },
  search: { purpose: 'searches for faults with fresh seeds', command: 'tsx tools/search/main.ts' },
  mutants: { purpose: 'plants bugs that must be caught', command: 'tsx tools/mutants/main.ts' },
  properties: {
    purpose: 'tries a million cases, or RUNS, of each property of sync',
    command: `RUNS=\${RUNS:-1000000} vitest run --project=random --testTimeout=0 ${PROPERTIES}`,
  },
  explore: { purpose: 'visits all states of the Raft core', command: 'tsx tools/explore/main.ts' },
  scenario: {
    purpose: 'runs one script of the Raft core',
    command: `${FROM_SOURCES} test/scenarios/main.ts`,
  },
  fuzz: {
    purpose: 'feeds the decoders with damaged input',
    command: `${FROM_SOURCES} --max-semi-space-size=64 tools/fuzz/main.ts`,
  },
  damage: { purpose: 'damages copies of a data directory', command: 'tsx tools/damage/main.ts' },
  soak: {
    purpose: 'runs a cluster for a long time',
    command: `${BUILD} && tsx tools/soak/main.ts`,
  },
  hosts: { purpose: 'tries frameworks and bundlers', command: 'tsx tools/hosts/main.ts' },
};

// Which part of src may import which parts and which packages. A part is a folder or a file in src.
// The longest matching name counts, so a folder inside a part can have its own row.

export interface ImportRow {
  /** No I/O, clock, random source, promise or module state. `purity.ts` checks this. */
  readonly pure?: true;
  /** Names that `purity.ts` allows in this part. */
  readonly allows?: readonly string[];
  /** Its files may be imported directly, without an index.ts. */
  readonly open?: true;
  readonly imports: readonly string[] | 'anything';
  /** Parts from which only types may be imported. */
  readonly types?: readonly string[];
  readonly packages: readonly string[] | 'anything';
  /** Packages that only one file in the part may import. */
  readonly filePackages?: Readonly<Record<string, readonly string[]>>;
}

export type ImportTable = Readonly<Record<string, ImportRow>>;

/** The compiler adds this import (`importHelpers`), so any part may have it. */
export const IMPLICIT_PACKAGES: readonly string[] = ['tslib'];

const SYNC_LAYERS: readonly string[] = [
  'protocol/formats',
  'protocol/lineage',
  'protocol/dead-letters',
  'protocol/fallback/forks.ts',
  'protocol/metadata',
  'protocol/fallback',
  'protocol/scans',
  'protocol/batches',
  'protocol/checks',
  'protocol/streams',
  'protocol/index.ts',
  'common',
  'codec',
  'connection',
  'strategies',
  'conflict-records',
  'version-manager',
  'receiver',
  'peers',
  'lineage',
  'site',
  'dead-letters',
  'batches',
  'status',
  'client',
  'tasks',
  'hub',
  'server',
  'engine',
  'checker',
  'observer',
  'index.ts',
];

const MACHINE_LAYERS: readonly string[] = [
  'abilities',
  'combined',
  'live-queries',
  'values',
  'envelopes',
  'recorder',
  'definition',
  'effects',
  'state',
  'inspection',
  'releases',
  'machine',
  'calls',
  'index.ts',
  'define-machine.ts',
  'hosting',
];

/** The subfolders of these folders. Each may import only those before it, also for types. */
export const LAYERS: Readonly<Record<string, readonly string[]>> = {
  machines: MACHINE_LAYERS,
  sync: SYNC_LAYERS,
};

/** Folders within one part that must not import each other: the first may not import the second. */
export const FORBIDDEN_IMPORTS: readonly (readonly [from: string, to: string])[] = [
  ['machines/hosting/calls', 'machines/hosting/hand-written'],
  ['machines/hosting/core', 'machines/hosting/hand-written'],
  ['machines/hosting/history', 'machines/hosting/hand-written'],
  ['machines/hosting/state', 'machines/hosting/hand-written'],
];

const LEAVES = ['lib', 'errors.ts'] as const;

export const IMPORT_TABLE: ImportTable = {
  'index.ts': {
    imports: [
      'machines/abilities',
      'machines/combined',
      'machines',
      'machines/define-machine.ts',
      'released',
      'encoding/msgpackr',
      'node',
      'memory',
      'formats',
      'host',
      'contracts',
      'errors.ts',
    ],
    packages: [],
  },
  'errors.ts': { pure: true, imports: [], packages: [] },
  lib: {
    pure: true,
    allows: ['PromiseLike'],
    open: true,
    imports: ['errors.ts'],
    packages: [],
    filePackages: { 'checksum.ts': ['xxhash-wasm'], 'diff.ts': ['diff'] },
  },
  'encoding/framing': { imports: LEAVES, packages: [] },
  'encoding/msgpack': { imports: LEAVES, packages: ['node:buffer', 'node:util'] },
  raft: { pure: true, imports: LEAVES, packages: [] },
  versions: { pure: true, imports: LEAVES, packages: [] },
  conflicts: {
    pure: true,
    allows: ['PromiseLike'],
    imports: ['versions', ...LEAVES],
    packages: [],
  },
  reconcile: { pure: true, imports: LEAVES, packages: [] },
  contracts: { imports: [], types: ['raft', 'versions', 'conflicts'], packages: [] },
  'machines/abilities': { imports: LEAVES, types: ['contracts'], packages: [] },
  'machines/combined': {
    types: ['machines/abilities'],
    imports: ['contracts', 'host', ...LEAVES],
    packages: [],
  },
  'encoding/msgpackr': {
    imports: LEAVES,
    types: ['contracts'],
    packages: ['msgpackr', 'node:util'],
  },
  'machines/live-queries': {
    imports: ['encoding/msgpack', 'host', ...LEAVES],
    types: ['machines/abilities', 'contracts'],
    packages: ['node:crypto'],
  },
  machines: {
    imports: [
      'machines/live-queries',
      'encoding/msgpack',
      'encoding/msgpackr',
      'contracts',
      'host',
      ...LEAVES,
    ],
    types: ['machines/abilities'],
    packages: ['node:crypto', 'node:util'],
  },
  'machines/hosting': {
    open: true,
    imports: [
      'machines',
      'machines/abilities',
      'machines/combined',
      'machines/live-queries',
      'cluster/rules',
      'formats',
      'host',
      'kv',
      'node',
      ...LEAVES,
    ],
    types: ['contracts', 'http', 'kv/purge', 'monitor'],
    packages: ['node:*'],
  },
  released: {
    imports: ['machines', 'host', ...LEAVES],
    types: ['contracts'],
    packages: [],
  },
  'machines/define-machine.ts': {
    imports: ['machines', 'released', 'host', ...LEAVES],
    packages: [],
  },
  host: { imports: LEAVES, types: ['contracts'], packages: ['eventemitter3', 'node:*'] },
  formats: {
    imports: ['raft', 'contracts', 'host', 'encoding/msgpack', ...LEAVES],
    types: ['machines/abilities'],
    packages: ['node:*'],
  },
  node: {
    imports: ['machines/abilities', 'formats', 'raft', 'contracts', 'host', ...LEAVES],
    packages: ['eventemitter3', 'node:*'],
  },
  memory: { imports: ['formats', 'contracts', 'host', 'node', ...LEAVES], packages: [] },
  disk: { imports: ['contracts', 'host', ...LEAVES], packages: ['level', 'node:*'] },
  level: {
    imports: ['file/version-store', 'disk', 'formats', 'contracts', 'host', ...LEAVES],
    types: ['kv'],
    packages: ['level', 'node:*'],
  },
  file: {
    imports: ['file/version-store', 'disk', 'formats', 'contracts', 'host', ...LEAVES],
    types: ['kv'],
    packages: ['node:*'],
  },
  'file/version-store': {
    imports: ['disk', 'memory', 'node', 'kv', 'contracts', 'host', ...LEAVES],
    packages: [],
  },
  backups: {
    imports: ['disk', 'formats', 'contracts', 'host', ...LEAVES],
    types: ['monitor'],
    packages: ['node:*', '@aws-sdk/client-s3'],
  },
  maintenance: {
    imports: [
      'backups',
      'cluster',
      'machines',
      'node',
      'raft',
      'file',
      'level',
      'disk',
      'formats',
      'contracts',
      'host',
      ...LEAVES,
    ],
    packages: ['node:*'],
  },
  tcp: {
    imports: ['encoding/framing', 'formats', 'contracts', 'host', ...LEAVES],
    packages: ['node:buffer', 'node:crypto', 'node:events', 'node:net', 'node:tls', 'node:zlib'],
  },
  kv: {
    imports: [
      'contracts',
      'host',
      'versions',
      'conflicts',
      'reconcile',
      'encoding/msgpack',
      ...LEAVES,
    ],
    types: ['machines/abilities'],
    packages: ['eventemitter3', 'node:crypto'],
  },
  sync: {
    imports: [
      'sync/protocol',
      'contracts',
      'host',
      'versions',
      'conflicts',
      'reconcile',
      'kv',
      'encoding/msgpack',
      ...LEAVES,
    ],
    packages: ['eventemitter3', 'node:crypto', 'node:v8'],
  },
  'sync/protocol': {
    pure: true,
    imports: ['versions', 'conflicts', 'reconcile', ...LEAVES],
    types: ['contracts'],
    packages: [],
  },
  carriers: {
    imports: ['http/common', 'contracts', 'host', 'versions', ...LEAVES],
    packages: ['node:crypto', 'node:http', 'node:https', 'node:stream', 'node:util', 'node:zlib'],
    filePackages: { 'trusting-context.ts': ['node:fs', 'node:tls'] },
  },
  monitor: {
    imports: ['contracts', 'host', ...LEAVES],
    types: ['node'],
    packages: ['node:fs', 'node:os', 'node:perf_hooks'],
  },
  inspector: {
    imports: [
      'http/common',
      'inspector/messages.ts',
      'contracts',
      'host',
      'kv/job-status',
      ...LEAVES,
    ],
    types: ['node', 'monitor', 'sync', 'kv', 'versions'],
    packages: ['eventemitter3', 'node:buffer', 'node:crypto', 'node:fs', 'node:http', 'node:http2'],
  },
  'inspector/messages.ts': { pure: true, imports: [], packages: [] },
  'inspector/page': {
    open: true,
    imports: ['inspector/messages.ts', ...LEAVES],
    packages: ['lit-html'],
  },
  databases: {
    imports: ['kv', 'versions', 'contracts', 'host', ...LEAVES],
    packages: ['@vlasky/zongji', 'node:crypto', 'node:util'],
  },
  services: {
    imports: ['contracts', 'host', 'kv', ...LEAVES],
    types: ['node'],
    packages: [
      'eventemitter3',
      'lru-cache',
      'tarn',
      'node:async_hooks',
      'node:crypto',
      'node:events',
    ],
  },
  'kv/job-status': { imports: [], types: ['contracts', 'kv', 'versions'], packages: [] },
  'kv/purge': {
    imports: ['host', 'kv', 'kv/job-status', ...LEAVES],
    types: ['contracts', 'versions'],
    packages: [],
  },
  http: {
    imports: [
      'config',
      'kv/job-status',
      'kv/purge',
      'http/common',
      'http/protocol',
      'encoding/framing',
      'encoding/msgpackr',
      'machines',
      'machines/live-queries',
      'kv',
      'formats',
      'contracts',
      'host',
      ...LEAVES,
    ],
    types: ['node', 'raft', 'sync', 'versions'],
    packages: ['node:buffer', 'node:crypto', 'node:fs', 'node:http', 'node:net', 'node:stream'],
  },
  'http/common': { imports: ['host', ...LEAVES], types: ['contracts'], packages: ['node:*'] },
  'http/protocol': {
    imports: ['encoding/framing', 'encoding/msgpack', ...LEAVES],
    packages: ['node:stream'],
  },
  client: {
    imports: [
      'http/common',
      'http/protocol',
      'encoding/framing',
      'machines/live-queries',
      'kv',
      'formats',
      'raft',
      'contracts',
      'host',
      ...LEAVES,
    ],
    types: ['services'],
    packages: ['node:crypto', 'node:http', 'node:https', 'node:net', 'node:url'],
  },
  cluster: {
    imports: [
      'http/common',
      'client',
      'http',
      'cluster/rules',
      'machines/hosting',
      'backups',
      'carriers',
      'machines/abilities',
      'machines/combined',
      'conflicts',
      'contracts',
      'machines',
      'disk',
      'file',
      'formats',
      'host',
      'inspector',
      'kv/job-status',
      'kv',
      'machines/live-queries',
      'memory',
      'monitor',
      'node',
      'kv/purge',
      'services',
      'sync',
      'tcp',
      'versions',
      ...LEAVES,
    ],
    packages: ['croner', 'node:*'],
  },
  config: {
    imports: ['host', 'kv', 'versions', ...LEAVES],
    types: ['contracts'],
    packages: ['node:buffer', 'node:fs', 'node:path'],
    filePackages: {
      'formats/env.ts': ['dotenv'],
      'formats/json.ts': ['jsonc-parser'],
      'formats/yaml.ts': ['yaml'],
    },
  },
  openfeature: { imports: ['cluster', 'host', ...LEAVES], packages: ['@openfeature/server-sdk'] },
  cli: {
    imports: [
      'http/common',
      'client',
      'cluster',
      'config',
      'host',
      'http',
      'http/protocol',
      'kv',
      'machines',
      'maintenance',
      'kv/purge',
      'services',
      'sync',
      'versions',
      ...LEAVES,
    ],
    types: ['contracts', 'kv/job-status', 'node'],
    packages: ['node:*'],
  },
  'cluster/rules': { pure: true, imports: [], packages: [] },
  testkit: { imports: 'anything', packages: 'anything' },
};

/** The part to which a file belongs; undefined for a file outside src, or in no row. */
export function findPart(path: string, table: ImportTable): string | undefined {
  if (!path.startsWith('src/')) return undefined;
  const inside = path.slice('src/'.length);
  return Object.keys(table)
    .filter((part) => inside === part || inside.startsWith(`${part}/`))
    .sort((a, b) => b.length - a.length)[0];
}

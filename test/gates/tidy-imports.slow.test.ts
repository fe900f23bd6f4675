import { describe, expect, it } from 'vitest';
import { checkImports } from '../../tools/tidy/import-rules.ts';
import { IMPORT_TABLE } from '../../tools/tidy/import-table.ts';
import type { Files } from '../support/gates/temp-package.ts';
import { places, writeTree } from '../support/gates/temp-tree.ts';

/** With packages that have a scope, which no folder uses at present. */
const TABLE = {
  ...IMPORT_TABLE,
  monitor: { imports: [], packages: ['prom-client', '@opentelemetry/api'] },
};

const CLEAN: Files = {
  'src/index.ts': "export { RaftNode } from './node/index.ts';",
  'src/errors.ts': 'export class CoxswainError extends Error {}',
  'src/lib/checksum.ts': "import xxhash from 'xxhash-wasm';\nexport const load = xxhash;",
  'src/raft/index.ts': "export { step } from './raft.ts';",
  'src/raft/raft.ts': [
    "import { CoxswainError } from '../errors.ts';",
    "import { load } from '../lib/checksum.ts';",
    'export const step = [CoxswainError, load];',
  ],
  'src/contracts/index.ts': "export type { step } from '../raft/index.ts';",
  'src/node/index.ts': "export { RaftNode } from './raft-node.ts';",
  'src/node/raft-node.ts': [
    "import { readFile } from 'node:fs/promises';",
    "import { EventEmitter } from 'eventemitter3';",
    "import { step } from '../raft/index.ts';",
    'export const RaftNode = [readFile, EventEmitter, step];',
  ],
  'src/testkit/index.ts': "export { RaftNode } from '../node/index.ts';",
  'test/unit/raft/raft.test.ts': "import { step } from '../../../src/raft/raft.ts';\nvoid step;",
};

const TRACING: Files = {
  'src/monitor/tracing.ts': "import '@opentelemetry/api/build/trace.js';\nimport 'prom-client';",
};

function placesWith(files: Files): readonly string[] {
  return places(checkImports(writeTree({ ...CLEAN, ...TRACING, ...files }), TABLE));
}

describe('the import table', () => {
  it('passes a tree that keeps to it', () => {
    expect(placesWith({})).toEqual([]);
  });

  it.each([
    ['the pure core', 'raft', "import { x } from '../node/index.ts';"],
    ['a re-export', 'raft', "export { x } from '../node/index.ts';"],
    ['a type-only import', 'raft', "import type { X } from '../node/index.ts';"],
    ['a type written as import()', 'raft', "export type X = import('../node/index.ts').RaftNode;"],
    ['an import() call', 'node', "export const x = () => import('../testkit/index.ts');"],
    ['the test kit', 'node', "import { x } from '../testkit/index.ts';"],
    ['a sibling the table does not name', 'memory', "import { step } from '../raft/index.ts';"],
    ['the index of the package', 'node', "import { RaftNode } from '../index.ts';"],
    ['a file outside src', 'node', "import '../../test/unit/raft/raft.test.ts';"],
    ['node: in a pure folder', 'raft', "import { readFile } from 'node:fs';"],
    ['a package the folder may not use', 'tcp', "import { pack } from 'msgpackr';"],
    ['a node: module the folder may not use', 'tcp', "import { readFile } from 'node:fs';"],
    ['a package of the same scope', 'monitor', "import '@opentelemetry/core';"],
    ['a package of one file in another', 'lib', "import xxhash from 'xxhash-wasm';"],
  ])('catches %s', (_, folder, statement) => {
    expect(placesWith({ [`src/${folder}/bad.ts`]: ['// A line above.', statement] })).toEqual([
      `src/${folder}/bad.ts:2 import-table`,
    ]);
  });

  it('lets hand-written machines import the machine of a cluster, but not the reverse', () => {
    const files = {
      'src/machines/hosting/hand-written/part.ts': "import '../core/machine.ts';",
      'src/machines/hosting/core/machine.ts':
        "import type { Part } from '../hand-written/part.ts';",
    };
    expect(placesWith(files)).toEqual(['src/machines/hosting/core/machine.ts:1 import-table']);
  });

  it('lets no import within machines point backwards, not even of a type', () => {
    const files = {
      'src/machines/recorder/draft.ts': "import type { Turn } from '../machine/turn.ts';",
      'src/machines/machine/turn.ts': "import '../recorder/draft.ts';",
    };
    expect(placesWith(files)).toEqual(['src/machines/recorder/draft.ts:1 import-table']);
  });

  it('lets no import within sync point upwards', () => {
    const files = {
      'src/sync/engine/engine.ts': "import '../site/site.ts';",
      'src/sync/site/site.ts': "import type { Engine } from '../engine/engine.ts';",
    };
    expect(placesWith(files)).toEqual(['src/sync/site/site.ts:1 import-table']);
  });

  it('lets contracts take types of raft, and nothing else of it', () => {
    const findings = checkImports(
      writeTree({
        ...CLEAN,
        'src/contracts/value.ts': "import { step } from '../raft/index.ts';\nvoid step;",
        'src/contracts/half.ts': "export { type step } from '../raft/index.ts';",
      }),
    );
    expect(places(findings)).toEqual([
      'src/contracts/half.ts:1 import-table',
      'src/contracts/value.ts:1 import-table',
    ]);
    expect(findings[0]?.message).toContain('use import type');
  });

  it('catches a folder of src it has no row for', () => {
    expect(placesWith({ 'src/misc/a.ts': '', 'src/loose.ts': '' })).toEqual([
      'src/loose.ts:1 import-table',
      'src/misc/a.ts:1 import-table',
    ]);
  });

  it('catches a path that names no file, and a file the checks cannot read', () => {
    expect(
      placesWith({
        'src/raft/bad.ts': "import { step } from './raft.js';\nvoid step;",
        'src/raft/plain.js': '',
        'src/raft/common.cts': '',
      }),
    ).toEqual([
      'src/raft/common.cts:1 import-path',
      'src/raft/plain.js:1 import-path',
      'src/raft/bad.ts:1 import-path',
    ]);
  });

  it('names only parts that have a row themselves', () => {
    for (const row of Object.values(IMPORT_TABLE)) {
      const named = [...(row.imports === 'anything' ? [] : row.imports), ...(row.types ?? [])];
      expect(Object.keys(IMPORT_TABLE)).toEqual(expect.arrayContaining(named));
      expect(named).not.toContain('testkit');
    }
  });
});

// Each planted bug still fits the sources, so that a change cannot disarm one unnoticed.
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseSync } from 'rolldown/utils';
import { describe, expect, it } from 'vitest';
import { CATALOG } from '../../tools/mutants/catalog/index.ts';
import { readCatches } from '../../tools/mutants/catches.ts';
import { edited, type Mutant } from '../../tools/mutants/mutant.ts';
import { REPOSITORY } from '../support/gates/temp-package.ts';

function sourceOf(file: string): string {
  return readFileSync(join(REPOSITORY, file), 'utf8');
}

function plantedTexts({ edits, name }: Mutant): ReadonlyMap<string, string> {
  const texts = new Map<string, string>();
  for (const edit of edits) {
    texts.set(edit.file, edited(texts.get(edit.file) ?? sourceOf(edit.file), edit, name));
  }
  return texts;
}

describe('the catalog', () => {
  it('has at least 60 mutants, no two of one name', () => {
    const names = CATALOG.map(({ name }) => name);
    expect(names.length).toBeGreaterThanOrEqual(60);
    expect(new Set(names).size).toBe(names.length);
    for (const name of names) expect(name).toMatch(/^[a-z]+(-[a-z]+)*$/);
  });

  it.each(CATALOG.map((mutant) => [mutant.name, mutant] as const))('plants %s', (_, mutant) => {
    expect(mutant.bug).toMatch(/^[a-z].{20,}[^.]$/);
    // A rule of this library has the page that promises it as its source.
    if (mutant.source.startsWith('docs/')) expect(sourceOf(mutant.source)).toMatch(/^# /);
    else
      expect(mutant.source).toMatch(/#\d|§\d|fig\. 2|\d\.\d|\d{4}|^seed \d|CCF: |etcd-io\/raft: /);
    for (const [file, text] of plantedTexts(mutant)) {
      expect(text).not.toBe(sourceOf(file));
      const { errors } = parseSync(file, text);
      expect(errors, 'what does not parse is caught by nothing but the parser').toEqual([]);
    }
  });

  it('knows for each bug what caught it, and for no other name', () => {
    const catches = readCatches();
    const advice = 'run npm run tool -- mutants --record --only NAME';
    expect([...catches.keys()], advice).toEqual(CATALOG.map(({ name }) => name).sort());
    const gone = [...catches].filter(([, { file }]) => file && !existsSync(join(REPOSITORY, file)));
    expect(gone, advice).toEqual([]);
  });
});

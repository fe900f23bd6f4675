// The tool that plants bugs tells the caught ones from the survivors.
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { CATALOG } from '../../tools/mutants/catalog/index.ts';
import { Copy } from '../../tools/mutants/copy.ts';
import { hunt } from '../../tools/mutants/hunt.ts';
import { type Catch, LAYERS, type Layer, layersFor } from '../../tools/mutants/layers.ts';
import { edited, type Mutant } from '../../tools/mutants/mutant.ts';
import { parseWanted } from '../../tools/mutants/options.ts';
import { isCaught, type Trial, tryMutant } from '../../tools/mutants/trial.ts';
import { REPOSITORY, runTool, writeFiles } from '../support/gates/temp-package.ts';

const BASE = { name: 'x', bug: 'x', source: 'Raft §5' };
const SIM = {
  layers: ['sim'],
  everyLayer: false,
  huntSeconds: 1,
  budgetSeconds: 60,
  jobs: 1,
  record: false,
  list: false,
  help: false,
} as const;

const ONE_TEST = 'test/unit/services/one.test.ts';

interface TrialSetup {
  readonly replace?: string;
  readonly last?: Catch;
  readonly testSeconds?: number;
}

/** Another word in a comment. */
const HARMLESS: Mutant = {
  ...BASE,
  edits: [{ file: 'src/raft/quorum.ts', find: '// Majorities', replace: '// MAJORITIES' }],
};

describe('an edit', () => {
  const edit = { file: 'a.ts', find: 'old', replace: 'new' };

  it('applies where its text occurs once', () => {
    expect(edited('an old word', edit, 'x')).toBe('an new word');
  });

  it('fails loudly where its text is gone, or occurs twice', () => {
    expect(() => edited('a word', edit, 'x')).toThrow('x no longer applies: a.ts does not contain');
    expect(() => edited('old, old', edit, 'x')).toThrow('x no longer applies: a.ts contains');
  });

  it('leaves a copy as it was when another edit of the mutant does not apply', () => {
    const copy = new Copy();
    const path = join(copy.root, 'src/raft/quorum.ts');
    const before = readFileSync(path, 'utf8');
    const mutant = { ...HARMLESS, edits: [...HARMLESS.edits, { ...edit, file: 'src/index.ts' }] };
    expect(() => copy.plant(mutant)).toThrow('x no longer applies');
    expect(readFileSync(path, 'utf8')).toBe(before);
    copy.plant(HARMLESS);
    expect(readFileSync(path, 'utf8')).not.toBe(before);
    copy.restore();
    expect(readFileSync(path, 'utf8')).toBe(before);
    copy.remove();
    expect(existsSync(copy.root)).toBe(false);
  });
});

describe('a hunt', () => {
  const wanted = (name: string) => ({
    ...SIM,
    mutants: CATALOG.filter((mutant) => mutant.name === name),
  });

  it('catches a bug in the core by the simulator, and leaves nothing behind', async () => {
    const folder = writeFiles({});
    vi.stubEnv('TMPDIR', folder);
    expect(await hunt(wanted('vote-forgotten-on-the-way-back'))).toBe(0);
    expect(readdirSync(folder).filter((name) => name.startsWith('coxswain'))).toEqual([]);
    vi.unstubAllEnvs();
  });

  it('fails when a mutant survives', async () => {
    expect(await hunt({ ...SIM, mutants: [HARMLESS] })).toBe(1);
  });

  it('does not take a mutant that no longer applies for caught', async () => {
    const copy = new Copy();
    const gone = { ...HARMLESS, edits: [{ file: 'src/index.ts', find: 'gone', replace: '' }] };
    const trial = await tryMutant(copy, gone, SIM);
    expect(trial).toMatchObject({
      verdicts: [],
      misfit: expect.stringMatching(/no longer applies/),
    });
    expect(isCaught(trial, 60)).toBe(false);
    copy.remove();
  });

  /** A copy whose layer `services` has only the given tests, and a bug that makes `one` a two. */
  function createProject() {
    const copy = new Copy();
    onTestFinished(() => copy.remove());
    const folder = join(copy.root, 'test/unit/services');
    rmSync(folder, { recursive: true });
    mkdirSync(folder);
    const file = 'src/services/one.ts';
    writeFileSync(join(copy.root, file), 'export const one = 1;');
    const imports = `import { describe, expect, test } from 'vitest';
      import { one } from '../../../${file}';`;
    return (tests: string, { replace = '2', last, testSeconds }: TrialSetup = {}) => {
      writeFileSync(join(folder, 'one.test.ts'), `${imports}\n${tests}`);
      const mutant = { ...BASE, edits: [{ file, find: '1', replace }] };
      return tryMutant(copy, mutant, { ...SIM, layers: ['services'], testSeconds }, last);
    };
  }

  it('counts a failing test only if it passes without the planted bug', async () => {
    const tryWith = createProject();
    const { verdicts } = await tryWith("test('it is (one)', () => expect(one).toBe(1));");
    const reason = expect.stringContaining('expected 2 to be 1');
    expect(verdicts).toMatchObject([{ caught: true, file: ONE_TEST, test: 'it is (one)', reason }]);
    const failing = "test('is (one)', () => expect(one).toBe(3))";
    const broken = await tryWith(`describe('it', () => ${failing});`);
    expect(broken.misfit).toBe('services fails without a planted bug: it is (one)');
    expect(isCaught(broken, 60)).toBe(false);
  });

  it('does not count a bug whose own code does not run', async () => {
    const tests = "test('it is one', () => expect(one).toBe(1));";
    const trial = await createProject()(tests, { replace: 'renamed' });
    expect(trial.misfit).toMatch(/does not run: .*renamed is not defined/);
    expect(isCaught(trial, 60)).toBe(false);
  });

  it('first runs the test that last caught the bug, and the others if that passes', async () => {
    const tryWith = createProject();
    const tests = `test('a', () => expect(one).toBe(1)); test('b', () => expect(one).toBe(1));
      test('weak', () => expect(one).toBeGreaterThan(0));`;
    const verdictsAfter = async (test: string) => {
      const last = { layer: 'services', file: ONE_TEST, test, reason: '' } as const;
      return (await tryWith(tests, { last })).verdicts;
    };
    expect(await verdictsAfter('b')).toMatchObject([{ caught: true, test: 'b' }]);
    expect(await verdictsAfter('weak')).toMatchObject([
      { caught: false },
      { caught: true, test: 'a' },
    ]);
    expect(await verdictsAfter('gone')).toMatchObject([
      { caught: false },
      { caught: true, test: 'a' },
    ]);
  });

  it('neither stops at a test that runs out of time, nor counts it as a catch', async () => {
    const tryWith = createProject();
    const verdictsOf = async (body: string) => {
      const tests = `test('it ends', () => new Promise((resolve) => { ${body} }));`;
      return (await tryWith(tests, { testSeconds: 1 })).verdicts;
    };
    expect(await verdictsOf('')).toMatchObject([{ caught: false }]);
    // This test hangs because of the planted bug.
    expect(await verdictsOf('if (one === 1) resolve();')).toMatchObject([{ caught: true }]);
  });

  it('runs of the layers those that run the mutated code, the core ones first', () => {
    const of = (file: string) => layersFor({ ...BASE, edits: [{ file, find: '', replace: '' }] });
    expect(of('src/raft/log.ts')).toEqual(['sim', 'core', 'explorer', 'cluster']);
    expect(of('src/level/vote-file.ts')).toEqual(['stores', 'disks']);
    expect(of('src/node/requests/evaluation.ts')).toEqual(['machines', 'wallet']);
    expect(of('src/tcp/link.ts')).toEqual(['tcp']);
    expect(of('src/kv/client/watch.ts')).toEqual(['sync', 'sites', 'disks']);
    expect(of('src/sync/receiver/version-receiver.ts')).toEqual(['sync', 'sites']);
    expect(of('src/client/connect.ts')).toEqual(['http']);
    expect(of('src/databases/sync-tables.ts')).toEqual(['databases']);
    expect(of('src/node/log/writer.ts')).toEqual(['cluster']);
  });

  it('counts what was caught after the budget as not caught', () => {
    const verdict = (layer: Layer, caught: boolean, seconds: number) => {
      return { layer, caught, seconds, effort: '', reason: '' };
    };
    const trial = (seconds: number): Trial => ({
      mutant: HARMLESS,
      verdicts: [
        verdict('sim', false, 20),
        verdict('core', true, seconds),
        verdict('cluster', true, 90),
      ],
      misfit: undefined,
    });
    expect(isCaught(trial(40), 60)).toBe(true);
    expect(isCaught(trial(41), 60)).toBe(false);
    expect(isCaught(trial(41), 61)).toBe(true);
  });
});

describe('the command line', () => {
  const parse = (...args: string[]) => parseWanted(args, CATALOG, 0);

  it('asks for everything when it says nothing', () => {
    const { everyLayer, layers, mutants } = parse();
    expect(mutants).toEqual(CATALOG);
    expect(layers).toEqual(LAYERS);
    expect(everyLayer).toBe(false);
  });

  it('divides the catalog into parts that are all of it together', () => {
    const parts = [1, 2, 3].flatMap((k) => parse('--part', `${k}/3`).mutants);
    expect(new Set(parts)).toEqual(new Set(CATALOG));
    expect(parts).toHaveLength(CATALOG.length);
  });

  it('takes another part each day', () => {
    const days = [0, 1, 2, 3].map((day) =>
      parseWanted(['--rotate', '3'], CATALOG, day * 86_400_000),
    );
    const parts = ['1/3', '2/3', '3/3', '1/3'].map((part) => parse('--part', part));
    expect(days).toEqual(parts);
  });

  it('refuses what it does not know, with what is accepted', async () => {
    expect(() => parse('--part', '4/3')).toThrow('--part is 4/3; accepted: 1/N to N/N');
    expect(() => parse('--rotate', 'x')).toThrow('--rotate is x; accepted: a whole number');
    expect(() => parse('--layers', 'sim,x')).toThrow('--layers has x; accepted: sim, core');
    expect(() => parse('--seconds', '0')).toThrow('--seconds is 0; accepted: 1 to 15');
    expect(() => parse('--only', 'x')).toThrow('--only is x; accepted: stale-vote-counted, ');
    expect(() => parse('--part', '1/2', '--rotate', '3')).toThrow('exclude each other');
    const tool = join(REPOSITORY, 'tools/mutants/main.ts');
    const { code, output } = await runTool('tsx', [tool, '--part', 'x'], REPOSITORY);
    expect(output).toContain('--part is x; accepted: 1/N to N/N. npm run tool -- mutants ');
    expect(code).toBe(2);
  });
});

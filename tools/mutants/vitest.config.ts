// The tests' own configuration, with one change for a copy in which a bug is planted: files run in
// the order of the command line.
import { relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { mergeConfig, type ViteUserConfig } from 'vitest/config';
import { BaseSequencer, type TestSpecification } from 'vitest/node';
import config from '../../vitest.config.ts';

const root = fileURLToPath(new URL('../..', import.meta.url));

class ArgumentOrder extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const positionOf = (file: TestSpecification) =>
      process.argv.indexOf(relative(root, file.moduleId));
    return files.toSorted((one, other) => positionOf(one) - positionOf(other));
  }
}

const forPlantedBugs: ViteUserConfig = mergeConfig(config, {
  root,
  test: {
    sequence: { sequencer: ArgumentOrder },
    maxWorkers: 1,
  },
});

export default forPlantedBugs;

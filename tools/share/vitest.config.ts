// The tests' own configuration, in which `--shard` selects a share, and long files start first.
import { relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { mergeConfig, type ViteUserConfig } from 'vitest/config';
import { BaseSequencer, type TestSpecification } from 'vitest/node';
import config from '../../vitest.config.ts';
import { divide, isRotated, SEARCH_ONLY, secondsOf } from './shares.ts';

const root = fileURLToPath(new URL('../..', import.meta.url));
const pathOf = ({ moduleId }: TestSpecification) => relative(root, moduleId);

class ShareOrder extends BaseSequencer {
  override async shard(files: TestSpecification[]): Promise<TestSpecification[]> {
    const isDivided = process.env['SHARE_DIVIDES'] === 'rotated' ? isRotated : () => true;
    const paths = files.map(pathOf).filter((path) => isDivided(path) && path !== SEARCH_ONLY);
    const share = divide(paths)[Number(this.ctx.config.shard?.index) - 1];
    return files.filter((file) => !isDivided(pathOf(file)) || share?.includes(pathOf(file)));
  }

  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const usual = await super.sort(files);
    return usual.toSorted((one, other) => secondsOf(pathOf(other)) - secondsOf(pathOf(one)));
  }
}

const forShares: ViteUserConfig = mergeConfig(config, {
  root,
  test: { sequence: { sequencer: ShareOrder } },
});

export default forShares;

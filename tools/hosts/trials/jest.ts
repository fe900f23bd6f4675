// The same tests with each of the guide's three settings for Jest.
import assert from 'node:assert/strict';
import { blockWith } from '../guides.ts';
import type { Host } from '../host.ts';
import type { Project } from '../project.ts';

const JEST = { jest: '^30.5.2' };

export const jestWithBabel: Host = {
  name: 'jest-babel',
  title: 'Jest 30 with Babel',
  async run(project) {
    await project.install({ ...JEST, '@babel/preset-env': '^7.29.0' }, { type: 'commonjs' });
    project.write('jest.config.js', blockWith('platforms', 'babel-jest'));
    await runTests(project, 'jest');
  },
};

export const jestWithTypeScript: Host = {
  name: 'jest-ts',
  title: 'Jest 30 with ts-jest',
  async run(project) {
    const packages = { ...JEST, 'ts-jest': '^29.4.15', typescript: '~5.9.3' };
    await project.install(packages, { type: 'commonjs' });
    project.write('jest.config.js', blockWith('platforms', "'ts-jest'"));
    project.write('tsconfig.json', blockWith('platforms', 'isolatedModules'));
    await runTests(project, 'jest');
  },
};

export const jestWithModules: Host = {
  name: 'jest-esm',
  title: 'Jest 30 with ES modules',
  async run(project) {
    await project.install(JEST);
    await runTests(project, blockWith('platforms', '--experimental-vm-modules').trim());
  },
};

async function runTests(project: Project, command: string): Promise<void> {
  project.copy('jest');
  const output = await project.run(`${command} --cacheDirectory .cache`);
  assert.doesNotMatch(output, /did not exit/);
}

// The same service on each runtime, and installed by pnpm.
import assert from 'node:assert/strict';
import { blockWith } from '../guides.ts';
import type { Host } from '../host.ts';
import type { Project } from '../project.ts';
import type { Service } from '../service.ts';

export const node: Host = {
  name: 'node',
  title: 'Node.js 26',
  async run(project, service) {
    await project.install();
    await tryRuntime(project, service, 'node');
  },
};

export const nodeWatch: Host = {
  name: 'watch',
  title: '`node --watch`',
  async run(project, service) {
    await project.install();
    const server = await service.start('node --watch main.js');
    await service.editCode();
    await service.stop(server);
  },
};

export const bun: Host = {
  name: 'bun',
  title: 'Bun 1.5',
  async run(project, service) {
    await project.install({ bun: '~1.5.0' }, { allowScripts: { bun: true } });
    await tryRuntime(project, service, 'bun');
  },
};

export const deno: Host = {
  name: 'deno',
  title: 'Deno 2.9',
  async run(project, service) {
    await project.install({ deno: '~2.9.6' }, { allowScripts: { deno: true } });
    const command = blockWith('platforms', 'deno run').replace('main.js', '').trim();
    await tryRuntime(project, service, command);
  },
};

export const pnpm: Host = {
  name: 'pnpm',
  title: 'pnpm 12',
  async run(project, service) {
    const tools = { dependencies: { pnpm: '^12.30.1' }, allowScripts: { pnpm: true } };
    project.write('.tools/package.json', JSON.stringify(tools));
    await project.run('npm install --prefix .tools');
    project.writeManifest();
    project.write('pnpm-workspace.yaml', blockWith('platforms', 'allowBuilds'));
    await project.run('.tools/node_modules/.bin/pnpm install --store-dir .tools/store');
    await tryRuntime(project, service, 'node');
  },
};

async function tryRuntime(project: Project, service: Service, runtime: string): Promise<void> {
  project.copy('node');
  await project.run(`${runtime} entry-points.cjs`);
  const server = await service.start(`${runtime} main.js`);
  assert.match(await service.get('/inspector/'), /<script/);
  await service.stop(server);
  await service.stop(await service.start(`${runtime} main.js`));
  assert.doesNotMatch(server.output, /warn|error/i);
}

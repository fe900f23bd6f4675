// Frameworks that load the application themselves.
import assert from 'node:assert/strict';
import { existsSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { blockWith } from '../guides.ts';
import type { Host } from '../host.ts';

/** `next dev` has no switch for its update check, but gives it up if the registry is no URL. */
const NO_UPDATE_CHECK = 'npm_config_registry=http-none';

export const vite: Host = {
  name: 'vite',
  title: 'Vite 8 with SSR',
  async run(project, service) {
    project.copy('vite');
    project.write('cluster.js', blockWith('platforms', 'function getCluster'));
    await project.install({ vite: '^8.4.6' });
    const server = await service.start('node server.js');
    await service.editCode();
    await service.stop(server);
    await service.stop(await service.start('node server.js'));
  },
};

export function nextHost(bundler: 'Turbopack' | 'webpack'): Host {
  const flag = `--${bundler.toLowerCase()}`;
  return {
    name: `next-${bundler.toLowerCase()}`,
    title: `Next.js 16 with ${bundler}`,
    async run(project, service) {
      project.copy('next');
      project.write('cluster.js', blockWith('platforms', 'function getCluster'));
      project.write('instrumentation.js', blockWith('platforms', 'function register'));
      const settings = blockWith('platforms', 'serverExternalPackages');
      project.write('next.config.js', settings);
      project.edit(
        'instrumentation.js',
        'process.exit',
        "console.log('the cluster is closed'); $&",
      );
      await project.install({ next: '^16.5.3', react: '^19.3.1', 'react-dom': '^19.3.1' });
      const tryPage = async () => assert.match(await service.get('/'), /ticket \d+/);

      const development = await service.start(
        `${NO_UPDATE_CHECK} next dev ${flag} --hostname 127.0.0.1`,
      );
      await tryPage();
      await service.editCode();
      await tryPage();
      await development.stop();

      // On Linux, the package also works inside the bundle.
      rmSync(join(project.folder, 'next.config.js'));
      const data = join(project.folder, 'unused');
      await project.run(`next build ${flag}`, { COXSWAIN_DATA: data });
      assert.ok(!existsSync(data), 'the build has opened a cluster');
      const manual = 'NEXT_MANUAL_SIG_HANDLE=true';
      const production = await service.start(`${manual} next start --hostname 127.0.0.1`);
      await tryPage();
      await service.call();
      await service.stop(production);

      project.write('next.config.js', settings.replace('{', "{ output: 'standalone',"));
      await project.run(`next build ${flag}`);
      // The standalone server must find everything in its own folder.
      rmSync(join(project.folder, 'node_modules'), { recursive: true });
      renameSync(join(project.folder, '.next/standalone'), join(project.folder, 'deployed'));
      const alone = `${manual} HOSTNAME=127.0.0.1 ${process.execPath} deployed/server.js`;
      await service.stop(await service.start(alone));
      // Without the command flock, as on macOS and Windows, the native part of LevelDB is needed.
      await service.stop(await service.start(`PATH=${project.folder} ${alone}`));
    },
  };
}

export const nest: Host = {
  name: 'nest',
  title: 'NestJS 12',
  async run(project, service) {
    project.copy('nest');
    await project.install({
      '@nestjs/common': '^12.6.0',
      '@nestjs/core': '^12.6.0',
      '@nestjs/platform-express': '^12.6.0',
      '@types/node': '^26.0.0',
      'reflect-metadata': '^0.2.2',
      rxjs: '^7.8.2',
      typescript: '~5.9.3',
    });
    await project.run('tsc');
    // After its hooks, NestJS ends the process with the signal that it has received.
    await service.startAndStopTwice('node out/nest.mjs', 'SIGTERM');
  },
};

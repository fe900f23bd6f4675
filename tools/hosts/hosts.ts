// Every host, in the order of the table in `docs/guide/platforms.md`.
import type { Host } from './host.ts';
import { nest, nextHost, vite } from './trials/frameworks.ts';
import { jestWithBabel, jestWithModules, jestWithTypeScript } from './trials/jest.ts';
import { nodeCluster, pm2 } from './trials/processes.ts';
import { bun, deno, nodeHost, nodeWatch, pnpm } from './trials/runtimes.ts';

export const HOSTS: readonly Host[] = [
  ...['20.19', '22.12', '24'].map(nodeHost),
  nodeWatch,
  nodeCluster,
  pm2,
  vite,
  nextHost('Turbopack'),
  nextHost('webpack'),
  nest,
  jestWithBabel,
  jestWithTypeScript,
  jestWithModules,
  pnpm,
  bun,
  deno,
];

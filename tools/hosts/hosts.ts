// Every host, in the order of the table in `docs/guide/platforms.md`.
import type { Host } from './host.ts';
import { nest, nextHost, vite } from './trials/frameworks.ts';
import { jestWithBabel, jestWithModules, jestWithTypeScript } from './trials/jest.ts';
import { nodeCluster, pm2 } from './trials/processes.ts';
import { bun, deno, node, nodeWatch, pnpm } from './trials/runtimes.ts';

export const HOSTS: readonly Host[] = [
  node,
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

// Bundles the first example for `npx coxswain example`. Node.js runs no TypeScript in node_modules.
import { rolldown } from 'rolldown';

export async function buildExample(dist) {
  const bundle = await rolldown({
    input: 'examples/01-memory-cluster/main.ts',
    platform: 'node',
    external: ['coxswain'],
  });
  await bundle.write({ file: `${dist}/example/main.js`, paths: { coxswain: '../index.js' } });
  await bundle.close();
}

// A development server with Vite's SSR, which evaluates `cluster.js` again after each edit.
import { createServer } from 'vite';
import { serve } from './serve.js';

const vite = await createServer({ server: { middlewareMode: true, ws: false }, appType: 'custom' });
const getCluster = async () => (await vite.ssrLoadModule('/cluster.js')).getCluster();
serve(getCluster, () => vite.close());

// npm run tool -- plots: draws the plots of the page on performance again.
import { readFileSync, writeFileSync } from 'node:fs';
import { drawPlots, PAGE } from './plots.ts';

for (const [path, svg] of drawPlots(readFileSync(PAGE, 'utf8'))) writeFileSync(path, svg);

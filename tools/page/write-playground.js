// node tools/page/write-playground.js FILE: writes the playground as one file, which opens in any
// browser without a server. `npm run tool -- playground` writes the one that people get to see.
import { createHash } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { bundlePage } from './bundle.js';

const ABOUT = `<!--
  This file is a page. Save it, and open it in a browser: a Raft cluster of five members runs in it.
  It needs no server and no network. \`npm run tool -- playground\` writes it from src/testkit/playground.
-->`;

/** Allows one text as a script or style, so that the page can run nothing else. */
function hashOf(text) {
  return `'sha256-${createHash('sha256').update(text).digest('base64')}'`;
}

function policyFor(script, style) {
  const rules = [
    "default-src 'none'",
    `script-src ${hashOf(script)}`,
    `style-src ${hashOf(style)}`,
    'img-src data:',
    "base-uri 'none'",
    "form-action 'none'",
    "require-trusted-types-for 'script'",
    'trusted-types lit-html',
  ];
  return `<meta http-equiv="content-security-policy" content="${rules.join('; ')}">`;
}

/** Puts `after` in the place of `before`, which has to be there. */
function swap(text, before, after) {
  const parts = text.split(before);
  if (parts.length !== 2) throw new Error(`playground.html has to contain ${before} once`);
  return parts.join(after);
}

const [, , path] = process.argv;
if (path === undefined) throw new Error('usage: node tools/page/write-playground.js FILE');
const files = await bundlePage();
const script = files.get('playground.js');
const style = files.get('page.css');
if (/<\/script/i.test(script)) throw new Error('the script would end at </script in its own text');
const swaps = [
  // There is no inspector next to it.
  [' data-home="./"', ''],
  ['<!doctype html>', `<!doctype html>\n${ABOUT}`],
  ['<meta charset="utf-8">', `<meta charset="utf-8">\n    ${policyFor(script, style)}`],
  ['<link rel="stylesheet" href="page.css">', `<style>${style}</style>`],
  [
    '<script type="module" src="playground.js"></script>',
    `<script type="module">${script}</script>`,
  ],
];
const html = swaps.reduce(
  (text, [before, after]) => swap(text, before, after),
  files.get('playground.html'),
);
writeFileSync(path, html);

// A plugin for rolldown: imports each name from the module that declares it, instead of from the
// `index.js` of its folder.
//
// rolldown assigns modules to chunks by imports, whether or not their names are used. One function
// from an `index.js` would make a program load the whole folder.
import { readFileSync } from 'node:fs';
import { dirname, resolve } from 'node:path';

/** tsc writes each of these statements on one line. */
const STATEMENT = /^(import|export) \{(.*)\} from ['"](\..*)['"];$/gm;

export const directImports = {
  name: 'direct-imports',
  transform(code, path) {
    const rewrite = (statement, keyword, list, from) => {
      const parts = namesIn(list).map(([name, alias]) => {
        const origin = originOf(resolve(dirname(path), from), name);
        return `${keyword} { ${origin.name} as ${alias} } from ${JSON.stringify(origin.path)};`;
      });
      return parts.length === 0 ? statement : parts.join(' ');
    };
    // No other code moves, so the source map stays valid.
    return { code: code.replace(STATEMENT, rewrite), map: null };
  },
};

/** By module and exported name: where a name that is only passed on comes from. */
const reexports = new Map();

function originOf(path, name) {
  if (!reexports.has(path)) reexports.set(path, readReexports(path));
  const source = reexports.get(path).get(name);
  return source === undefined ? { path, name } : originOf(source.path, source.name);
}

function readReexports(path) {
  const sources = new Map();
  for (const [, keyword, list, from] of readFileSync(path, 'utf8').matchAll(STATEMENT)) {
    if (keyword !== 'export') continue;
    for (const [name, alias] of namesIn(list)) {
      sources.set(alias, { path: resolve(dirname(path), from), name });
    }
  }
  return sources;
}

/** Turns `a, b as c` into `[['a', 'a'], ['b', 'c']]`. */
function namesIn(list) {
  const items = list.split(',').filter((item) => item.trim() !== '');
  return items.map((item) => {
    const [name, alias = name] = item.trim().split(' as ');
    return [name, alias];
  });
}

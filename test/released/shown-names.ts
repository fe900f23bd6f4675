// Finds the exported names that the README, the guides and the examples of a checkout show.
//
// A name is shown if a page or an example imports it. It is also shown if some page names its entry
// point, and a sample uses the name without declaring it, or a page has the name in backticks.
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

const COMMENT = /\/\*[\s\S]*?\*\/|(?<![:\w])\/\/.*/g;
const EXPORT = /export (?:type )?\{([^}]*)\}/g;
const IMPORT = /\{([^{}]*)\}\s*(?:from|=\s*(?:await import|require)\()\s*['"]([^'"]+)['"]/g;
const FENCE = /^ *```(\w*).*\n([\s\S]*?)^ *```/gm;
const DECLARED = /\b(?:class|function\*?|const|let|type|interface|import)\s+(\w+)/g;
/** A call or a capitalized name, but no property, path or label. */
const USED = /(?<![\w.'"/-])(?:[a-z]\w*(?=[(<])|[A-Z]\w*(?![\w:]))/g;

const all = (text: string, pattern: RegExp) => [...text.matchAll(pattern)];
const read = (...path: string[]) => readFileSync(join(...path), 'utf8');

/** Returns lines of the form `coxswain/kv KvMachine`, in order. */
export function shownNames(root: string): string[] {
  const exported = exportedNames(root);
  const files = ['README.md', ...filesIn(root, 'docs/guide'), ...filesIn(root, 'examples')];
  const uses = files.map((path) => usesIn(read(root, path), path.endsWith('.md'), exported));
  const imported = new Set(uses.flatMap((use) => use.imported));
  const entries = new Set(['coxswain', ...uses.flatMap((use) => use.entries)]);
  const mentioned = [...new Set(uses.flatMap((use) => use.mentioned))].flatMap((name) => {
    const lines = [...entries].map((entry) => `${entry} ${name}`).filter((it) => exported.has(it));
    // If several entry points export the name, an import says which one is meant.
    return lines.some((line) => imported.has(line)) ? [] : lines;
  });
  return [...imported, ...mentioned].sort();
}

function exportedNames(root: string): Set<string> {
  const entries = Object.keys(JSON.parse(read(root, 'package.json')).exports);
  const namesOf = (entry: string) => {
    const text = read(root, 'src', entry, 'index.ts').replace(COMMENT, '');
    return all(text, EXPORT)
      .flatMap(([, list]) => list.split(','))
      .flatMap((item) => item.match(/\w+(?=\s*$)/) ?? [])
      .map((name) => `coxswain${entry.slice(1)} ${name}`);
  };
  return new Set(entries.filter((entry) => !entry.endsWith('.json')).flatMap(namesOf));
}

function filesIn(root: string, directory: string): string[] {
  return readdirSync(join(root, directory), { recursive: true, encoding: 'utf8' })
    .filter((path) => /\.(md|[cm]?[jt]s)$/.test(path) && !path.includes('node_modules'))
    .map((path) => join(directory, path));
}

function usesIn(text: string, isPage: boolean, exported: Set<string>) {
  const samples = all(text, FENCE).filter(([, language]) => /^[cm]?[jt]s$/.test(language));
  const code = (isPage ? samples.map((fence) => fence[2]).join('\n') : text).replace(COMMENT, '');
  const imports = all(code, IMPORT).flatMap(([, list, from]) =>
    all(list, /(?:^|,)\s*(?:type\s+)?(\w+)/g).map(([, name]) => ({
      name,
      line: `${from} ${name}`,
    })),
  );
  const own = new Set([
    ...all(code.replace(IMPORT, ''), DECLARED).map(([, name]) => name),
    ...imports.filter(({ line }) => !exported.has(line)).map(({ name }) => name),
  ]);
  return {
    entries: text.match(/\bcoxswain\/\w+/g) ?? [],
    imported: imports.map(({ line }) => line).filter((line) => exported.has(line)),
    mentioned: isPage ? mentionsIn(text, code).filter((name) => !own.has(name)) : [],
  };
}

function mentionsIn(page: string, code: string): string[] {
  const spans = all(page.replace(FENCE, ''), /`([^`\n]+)`/g).map(([, span]) => span);
  // A span with spaces and no call, such as `Content-Type: Text`, is no code.
  const calls = spans.filter((span) => /[(<]|^(new|extends|implements) /.test(span));
  const withoutStrings = [code, ...calls].join('\n').replace(/'[^'\n]*'|`[^`]*`/g, "''");
  const alone = spans.flatMap((span) => span.match(/^\w+(?=$|[.(<])/) ?? []);
  return [...alone, ...(withoutStrings.match(USED) ?? [])];
}

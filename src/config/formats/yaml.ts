// YAML 1.2, with anchors and merge keys. A value that YAML 1.1 reads as another number or as a
// boolean is refused, unless a `%YAML` directive names the version.
import {
  type Document,
  isAlias,
  isMap,
  isScalar,
  isSeq,
  LineCounter,
  type ParsedNode,
  parseAllDocuments,
  type Scalar,
  stringify,
  type YAMLMap,
} from 'yaml';
import type { JsonValue } from '../../versions/index.ts';
import {
  addField,
  checkDepth,
  emptyMap,
  exactNumber,
  LineError,
  MAX_FILE_BYTES,
  quoted,
  type Tree,
  type TreeLeaf,
  type TreeMap,
} from '../tree.ts';

const KNOWN_TAG = /^(!|tag:yaml\.org,2002:(str|int|float|bool|null|map|seq))$/;
const NO_BREAK_SPACE = 'the line has a no-break space; replace it with a space';
const OLD_BOOLEAN = /^(yes|no|on|off)$/i;
const DECIMAL = /^[-+]?(\d+(\.\d*)?|\.\d+)(e[-+]?\d+)?$/i;
/** What a value counts towards the size of the file, besides its text. */
const NODE_BYTES = 16;

export function parse(text: string): Tree {
  const lineCounter = new LineCounter();
  // The parser's own check for duplicates takes quadratic time, and its pretty errors show values.
  const options = { lineCounter, uniqueKeys: false, prettyErrors: false, intAsBigInt: true };
  const documents = parseAllDocuments(text, options);
  const lineAt = (offset: number): number => lineCounter.linePos(offset).line;
  const [error] = 'empty' in documents ? documents.errors : documents.flatMap((one) => one.errors);
  if (error !== undefined) {
    const line = lineAt(error.pos[0]);
    const hint = text.split('\n')[line - 1]?.includes('\u00a0') ? `; ${NO_BREAK_SPACE}` : '';
    throw new LineError(line, `invalid YAML: ${error.message}${hint}`);
  }
  const [document, second] = documents.filter((one) => !isEmpty(one));
  if (second !== undefined) {
    const message = 'a second YAML document begins; put each into a file of its own';
    throw new LineError(lineAt(second.range[0]), message);
  }
  if (document === undefined) return emptyMap();
  const reader = new YamlReader(lineAt, document.directives.yaml.explicit === true);
  return reader.read(document.contents, 1);
}

function isEmpty({ contents }: Document.Parsed): boolean {
  return contents === null || (isScalar(contents) && contents.value === null);
}

export function print(values: ReadonlyMap<string, JsonValue>): string {
  // Quoted strings mean the same in every version of YAML.
  return stringify(values, {
    defaultStringType: 'QUOTE_DOUBLE',
    doubleQuotedAsJSON: true,
    lineWidth: 0,
  });
}

interface Anchored {
  readonly tree: Tree;
  readonly bytes: number;
  readonly height: number;
}

class YamlReader {
  readonly #lineAt: (offset: number) => number;
  readonly #hasVersion: boolean;
  readonly #anchors = new Map<string, Anchored>();
  /** The size so far with all aliases expanded. A few lines of them can stand for gigabytes. */
  #bytes = 0;
  #aliasBytes = 0;
  #deepest = 0;

  constructor(lineAt: (offset: number) => number, hasVersion: boolean) {
    this.#lineAt = lineAt;
    this.#hasVersion = hasVersion;
  }

  read(node: ParsedNode | null, depth: number): Tree {
    if (node === null) return { kind: 'leaf', value: null };
    const line = this.#lineAt(node.range[0]);
    if (isAlias(node)) return this.#resolve(node.source, depth, line);
    if (node.tag !== undefined && !KNOWN_TAG.test(node.tag)) {
      throw new LineError(line, `the tag ${quoted(node.tag)} is not supported; write the value`);
    }
    const [bytes, deepest] = [this.#bytes, this.#deepest];
    this.#bytes += NODE_BYTES;
    this.#deepest = isScalar(node) ? depth - 1 : depth;
    checkDepth(this.#deepest, line);
    if (node.anchor !== undefined) this.#anchors.delete(node.anchor);
    let tree: Tree;
    if (isMap(node)) tree = this.#map(node, depth);
    else if (isSeq(node)) {
      tree = { kind: 'list', items: node.items.map((item) => this.read(item, depth + 1)) };
    } else tree = { kind: 'leaf', value: this.#scalar(node, line) };
    if (node.anchor !== undefined) {
      const height = this.#deepest - depth;
      this.#anchors.set(node.anchor, { tree, bytes: this.#bytes - bytes, height });
    }
    this.#deepest = Math.max(deepest, this.#deepest);
    return tree;
  }

  #resolve(name: string, depth: number, line: number): Tree {
    const anchored = this.#anchors.get(name);
    if (anchored === undefined) {
      const message = `no value with the anchor ${quoted(name)} ends before this alias`;
      throw new LineError(line, `${message}; put text that begins with * in quotes`);
    }
    this.#bytes += anchored.bytes;
    this.#aliasBytes += anchored.bytes;
    if (this.#aliasBytes > MAX_FILE_BYTES) {
      throw new LineError(line, 'the aliases expand to over 64 MiB');
    }
    this.#deepest = Math.max(this.#deepest, depth + anchored.height);
    checkDepth(this.#deepest, line);
    return anchored.tree;
  }

  #map(node: YAMLMap.Parsed, depth: number): TreeMap {
    const map = emptyMap();
    const merges = emptyMap();
    for (const { key, value } of node.items) {
      const line = this.#lineAt((key ?? node).range[0]);
      if (!isScalar(key)) throw new LineError(line, 'a name must be text; put it in quotes');
      // The source is the name as it is spelt: `1.10` and `007` stay as they are.
      const name = key.source;
      // An indentation from a web page would become a part of the name.
      if (key.type === 'PLAIN' && name.startsWith('\u00a0'))
        throw new LineError(line, NO_BREAK_SPACE);
      this.#bytes += name.length;
      const isMerge = name === '<<' && key.type === 'PLAIN';
      addField(isMerge ? merges : map, name, { line, tree: this.read(value, depth + 1) });
    }
    for (const { line, tree } of merges.fields.values()) merge(map, tree, line);
    return map;
  }

  #scalar({ source, tag, type, value }: Scalar.Parsed, line: number): TreeLeaf['value'] {
    this.#bytes += source.length;
    const isNumber = typeof value === 'number' || typeof value === 'bigint';
    if (isNumber) return this.#number(source, value, line);
    if (value === null || typeof value === 'boolean') return value;
    if (type === 'PLAIN' && tag === undefined && !this.#hasVersion && OLD_BOOLEAN.test(source)) {
      const message = `${source} is a boolean in YAML 1.1, and text in YAML 1.2`;
      throw new LineError(line, `${message}; write true or false, or put it in quotes`);
    }
    // Dates stay text.
    return source;
  }

  #number(source: string, value: number | bigint, line: number): number {
    if (!this.#hasVersion && /^[-+]?0\d+$/.test(source)) {
      const message = `${quoted(source)} may be octal, decimal or text`;
      throw new LineError(line, `${message}; remove the leading zero, or put it in quotes`);
    }
    const digits = source.replaceAll('_', '');
    const isDecimal = typeof value === 'number' && DECIMAL.test(digits);
    return exactNumber(isDecimal ? digits : String(value), line);
  }
}

/** A map's own names win over merged ones, and earlier merged maps over later ones. */
function merge({ fields }: TreeMap, merged: Tree, line: number): void {
  for (const source of merged.kind === 'list' ? merged.items : [merged]) {
    if (source.kind !== 'map') throw new LineError(line, '<< takes a map, or a list of maps');
    for (const [name, field] of source.fields) if (!fields.has(name)) fields.set(name, field);
  }
}

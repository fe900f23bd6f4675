// YAML 1.2, with anchors and merge keys. A value that YAML 1.1 reads as another number or as a
// boolean is refused, unless a `%YAML` directive names the version.
import {
  Composer,
  type CST,
  type Document,
  isAlias,
  isMap,
  isScalar,
  isSeq,
  Lexer,
  LineCounter,
  type ParsedNode,
  Parser,
  type Scalar,
  stringify,
  type YAMLError,
  type YAMLMap,
} from 'yaml';
import type { JsonValue } from '../../versions/index.ts';
import { sizeText } from '../file-limits.ts';
import type { Steps } from '../slices.ts';
import {
  addField,
  checkDepth,
  emptyMap,
  exactNumber,
  type FileDocument,
  LineError,
  leafOf,
  quoted,
  type Tree,
  type TreeField,
  type TreeLeaf,
  type TreeMap,
} from '../tree.ts';
import type { FileFrame, Nesting, ParseOptions } from './format.ts';

export const FRAME: FileFrame = { start: '', between: '\n', end: '\n', empty: '{}\n' };
const KNOWN_TAG = /^(!|tag:yaml\.org,2002:(str|int|float|bool|null|map|seq))$/;
const NO_BREAK_SPACE = 'the line has a no-break space; replace it with a space';
const OLD_BOOLEAN = /^(yes|no|on|off)$/i;
/** Numbers from yaml.org/type/int and float, without base 60: `22:22` is a pair of ports. */
const OLD_NUMBER =
  /^[-+]?(0b[01_]+|0x[\da-fA-F_]+|0[0-7_]+|[1-9][\d_]*|(\d[\d_]*\.|\.\d)[\d_]*([eE][-+]\d+)?)$/;
/** An abbreviated commit hash that YAML 1.2 reads as a number, and YAML 1.1 as text. */
const HASH = /^(?=.{7})\d+e\d+$/;
const DECIMAL = /^[-+]?(\d+(\.\d*)?|\.\d+)(e[-+]?\d+)?$/i;
/** What a value counts towards the size of the file, besides its text. */
const NODE_BYTES = 16;
/** A value with more parts is printed as JSON, on one line. */
const MAX_BLOCK_NODES = 16_384;
/** Readers of YAML 1.1 refuse these characters, or take them for line breaks. */
const UNPRINTABLE = /[\u007f-\u009f\u2028\u2029\ufeff\ufffe\uffff]/g;
/** YAML looks 1,024 characters ahead for the colon after a name. */
const MAX_IMPLICIT_NAME = 1000;

export function* parse(text: string, { limits }: ParseOptions): Steps<FileDocument[]> {
  const lineCounter = new LineCounter();
  const lineAt = (offset: number): number => lineCounter.linePos(offset).line;
  const { documents, error } = compose(yield* tokensOf(text, lineCounter));
  if (error !== undefined) {
    const line = lineAt(error.offset);
    const [start, end] = lineCounter.lineStarts.slice(line - 1, line + 1);
    const hint = text.slice(start, end).includes('\u00a0') ? `; ${NO_BREAK_SPACE}` : '';
    throw new LineError(line, `invalid YAML: ${error.message}${hint}`);
  }
  const reader = new YamlReader(lineAt, limits.expandedBytes);
  yield;
  const read = documents.flatMap((one) => (isEmpty(one) ? [] : reader.readDocument(one)));
  for (const { into, line, tree } of reader.merges) yield* merge(into, tree, line);
  return read;
}

/** Runs the parser one token at a time. */
function* tokensOf(text: string, lineCounter: LineCounter): Steps<CST.Token[]> {
  const parser = new Parser(lineCounter.addNewLine);
  const tokens: CST.Token[] = [];
  lineCounter.addNewLine(0);
  for (const source of new Lexer().lex(text)) {
    yield;
    for (const token of parser.next(source)) tokens.push(token);
    // The composer recurses, and V8 may abort with a full stack. The parser's stack also holds the
    // document and a scalar.
    checkDepth(parser.stack.length - 3, lineCounter.lineStarts.length);
    // Nothing after the first error is needed.
    if (tokens.at(-1)?.type === 'error') break;
  }
  for (const token of parser.end()) tokens.push(token);
  return tokens;
}

function compose(tokens: readonly CST.Token[]): {
  readonly documents: readonly Document.Parsed[];
  readonly error: { readonly offset: number; readonly message: string } | undefined;
} {
  // The composer's own check for duplicates takes quadratic time.
  const composer = new Composer({ uniqueKeys: false, intAsBigInt: true });
  // It would keep an error with a stack for each line of a file that is not YAML.
  const report: (...all: unknown[]) => void = Reflect.get(composer, 'onError');
  let hasError = false;
  Reflect.set(composer, 'onError', (at: unknown, code: unknown, why: unknown, isWarning?: true) => {
    if (hasError || isWarning) return;
    hasError = true;
    report(at, code, why);
  });
  const documents = [...composer.compose(tokens)];
  const [first] = [...documents.flatMap((one) => one.errors), ...composer.streamInfo().errors];
  return { documents, error: first && { offset: first.pos[0], message: withoutSource(first) } };
}

/** Some messages of the parser quote the file, which may be a password without quotes. */
function withoutSource({ code, message }: YAMLError): string {
  if (code === 'TAG_RESOLVE_FAILED')
    return 'a tag is invalid; put text that begins with ! in quotes';
  if (code === 'BAD_DQ_ESCAPE') return 'an escape sequence is invalid; use single quotes';
  return message.replace(/(?<=\w): .*/s, '');
}

function isEmpty({ contents }: Document.Parsed): boolean {
  return contents === null || (isScalar(contents) && contents.value === null);
}

/** JSON is nearly YAML, and `JSON.stringify` is far faster than the printer of YAML. */
export function print(values: ReadonlyMap<string, JsonValue>): string {
  if (![...values.values()].some(isLarge)) return printBlocks(values);
  const lines = [...values].map(([name, value]) => {
    if (!isLarge(value)) return printBlocks(new Map([[name, value]]));
    return printBlocks(new Map([[name, 0]])).slice(0, -1) + printFlow(value);
  });
  return lines.join('\n');
}

function isLarge(value: JsonValue): boolean {
  const found = [value];
  for (const one of found) {
    if (typeof one !== 'object' || one === null) continue;
    for (const inner of Object.values(one)) if (found.push(inner) > MAX_BLOCK_NODES) return true;
  }
  return false;
}

function printBlocks(values: ReadonlyMap<string, JsonValue>): string {
  // Quoted strings mean the same in every version of YAML.
  const text = stringify(values, {
    defaultStringType: 'QUOTE_DOUBLE',
    doubleQuotedAsJSON: true,
    lineWidth: 0,
  });
  return portable(text.slice(0, -1), false);
}

function printFlow(value: JsonValue): string {
  return portable(JSON.stringify(value), true);
}

/**
 * Rewrites what JSON allows and YAML 1.1 misreads: some raw characters, an exponent without a
 * point, and in flow style a long name without `?`. All strings must be in double quotes.
 */
function portable(printed: string, isFlow: boolean): string {
  const text = printed.replace(UNPRINTABLE, (found) => {
    return `\\u${found.charCodeAt(0).toString(16).padStart(4, '0')}`;
  });
  const pieces: string[] = [];
  let copied = 0;
  let opened: number | undefined;
  const insert = (at: number, added: string) => {
    pieces.push(text.slice(copied, at), added);
    copied = at;
  };
  for (const { 0: token, index } of text.matchAll(/\\.|"|(?<![.\d])\d(?=e[+-])/g)) {
    if (opened === undefined) {
      if (token === '"') opened = index;
      else insert(index + 1, '.0');
    } else if (token === '"') {
      const isLongName = text[index + 1] === ':' && index - opened > MAX_IMPLICIT_NAME;
      if (isFlow && isLongName) insert(opened, '? ');
      opened = undefined;
    }
  }
  return pieces.join('') + text.slice(copied);
}

/** A quoted name that every version of YAML also reads as text without its quotes. */
const PLAIN_NAME =
  /((?:^|\n)[ -]*)"(?!(?:y|n|yes|no|on|off|true|false|null)")([a-z][\w.-]*)"(?=:)/gi;

function printField(name: string, value: JsonValue): string {
  return print(new Map([[name, value]])).replace(PLAIN_NAME, '$1$2');
}

export const NESTING: Nesting = {
  field: printField,
  open: (name) => printField(name, {}).slice(0, -' {}'.length),
};

interface Anchored {
  readonly tree: Tree;
  readonly bytes: number;
  readonly height: number;
}

class YamlReader {
  /** The merge keys, each after those of its sources. They can stand for millions of fields. */
  readonly merges: (TreeField & { readonly into: TreeMap })[] = [];
  readonly #lineAt: (offset: number) => number;
  readonly #maxAliasBytes: number;
  readonly #anchors = new Map<string, Anchored>();
  /** The size so far with all aliases expanded. A few lines of them can stand for gigabytes. */
  #bytes = 0;
  #aliasBytes = 0;
  #deepest = 0;
  #hasVersion = false;

  constructor(lineAt: (offset: number) => number, maxAliasBytes: number) {
    this.#maxAliasBytes = maxAliasBytes;
    this.#lineAt = lineAt;
  }

  /** Anchors end with their document, while the limit on aliases is for the whole file. */
  readDocument({ contents, directives, range }: Document.Parsed): FileDocument {
    this.#hasVersion = directives.yaml.explicit === true;
    this.#anchors.clear();
    return { line: this.#lineAt((contents?.range ?? range)[0]), tree: this.read(contents, 1) };
  }

  read(node: ParsedNode | null, depth: number): Tree {
    if (node === null) return { kind: 'leaf', value: null };
    const line = this.#lineAt(node.range[0]);
    if (isAlias(node)) return this.#resolve(node.source, depth, line);
    if (node.tag !== undefined && !KNOWN_TAG.test(node.tag)) {
      const advice = 'write the value, in quotes if it begins with !';
      throw new LineError(line, `the tag is not supported; ${advice}`);
    }
    const bytes = this.#bytes;
    const deepest = this.#deepest;
    this.#bytes += NODE_BYTES;
    this.#deepest = isScalar(node) ? depth - 1 : depth;
    checkDepth(this.#deepest, line);
    if (node.anchor !== undefined) this.#anchors.delete(node.anchor);
    let tree: Tree;
    if (isMap(node)) tree = this.#map(node, depth);
    else if (isSeq(node)) {
      tree = { kind: 'list', items: node.items.map((item) => this.read(item, depth + 1)) };
    } else tree = leafOf(this.#scalar(node, line), node.source);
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
      const message = 'no value with this anchor ends before the alias';
      throw new LineError(line, `${message}; put text that begins with * in quotes`);
    }
    this.#bytes += anchored.bytes;
    this.#aliasBytes += anchored.bytes;
    if (this.#aliasBytes > this.#maxAliasBytes) {
      throw new LineError(line, `the aliases expand to over ${sizeText(this.#maxAliasBytes)}`);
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
    for (const field of merges.fields.values()) this.merges.push({ ...field, into: map });
    return map;
  }

  #scalar({ source, tag, type, value }: Scalar.Parsed, line: number): TreeLeaf['value'] {
    this.#bytes += source.length;
    const isNumber = typeof value === 'number' || typeof value === 'bigint';
    if (isNumber) return this.#number(source, value, line);
    if (value === null || typeof value === 'boolean') return value;
    if (tag !== undefined && !/^!$|:str$/.test(tag)) {
      const message = `the value does not have the form of its tag ${quoted(tag)}`;
      throw new LineError(line, `${message}; write it as in JSON, without the tag`);
    }
    const isDisputed = type === 'PLAIN' && tag === undefined && !this.#hasVersion;
    if (isDisputed && OLD_BOOLEAN.test(source)) {
      const message = `${source} is a boolean in YAML 1.1, and text in YAML 1.2`;
      throw new LineError(line, `${message}; write true or false, or put it in quotes`);
    }
    if (isDisputed && OLD_NUMBER.test(source)) {
      const message = 'the value is a number in YAML 1.1, and text in YAML 1.2';
      throw new LineError(line, `${message}; write it in plain digits, or put it in quotes`);
    }
    // Dates stay text.
    return source;
  }

  #number(source: string, value: number | bigint, line: number): number {
    if (!this.#hasVersion && /^[-+]?0\d+$/.test(source)) {
      const message = 'the value may be octal, decimal or text';
      throw new LineError(line, `${message}; remove the leading zero, or put it in quotes`);
    }
    if (!this.#hasVersion && HASH.test(source)) {
      const message = 'the value may be a hash, or a number with an exponent';
      throw new LineError(line, `${message}; put it in quotes, or write e+ for a number`);
    }
    const digits = source.replaceAll('_', '');
    const isDecimal = typeof value === 'number' && DECIMAL.test(digits);
    return exactNumber(isDecimal ? digits : String(value), line);
  }
}

/** A map's own names win over merged ones, and earlier merged maps over later ones. */
function* merge({ fields }: TreeMap, merged: Tree, line: number): Steps {
  for (const source of merged.kind === 'list' ? merged.items : [merged]) {
    if (source.kind !== 'map') throw new LineError(line, '<< takes a map, or a list of maps');
    for (const [name, field] of source.fields) {
      yield;
      if (!fields.has(name)) fields.set(name, field);
    }
  }
}

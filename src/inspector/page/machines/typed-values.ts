// What the page knows about typed JSON and paths. docs/reference/machine-data.md defines both.
import { clip } from '../../../lib/clip.ts';

type TaggedJson = Readonly<Record<string, unknown>>;

const CONTAINERS = ['object', 'dictionary', 'array', 'Map', 'Set', 'LargeMap'];
const TYPES_OF_TAGS: ReadonlyMap<string, string> = new Map([
  ['$date', 'Date'],
  ['$map', 'Map'],
  ['$set', 'Set'],
]);
const MAX_DEPTH = 100;
const MAX_SHOWN = 200;

export function hasParts(type: string): boolean {
  return CONTAINERS.includes(type);
}

/** Puts a bigint, a date or the like back on one line, in JSON that has been indented. */
export function joinTags(indented: string): string {
  return indented.replace(/\{\n *("\$\w+": (?:"[^"\n]*"|true|null))\n *\}/g, '{$1}');
}

export function pathTo(parent: string, step: string): string {
  return parent === '' ? step : `${parent}/${step}`;
}

export function stepOfText(key: string): string {
  return /^$|[\p{Cc}\p{Cs}]/u.test(key) ? stepOfJson(JSON.stringify(key)) : escapeStep(key);
}

export function stepOfJson(json: string): string {
  return `~=${escapeStep(json)}`;
}

/** The key in a step, as a list shows it. */
export function keyOfStep(step: string): string {
  return step.replace(/^~=/, '').replaceAll('~1', '/').replaceAll('~0', '~');
}

/** Describes each place at which two texts of typed JSON both have a value, of different types. */
export function typeChanges(old: string, value: string, path: string): readonly string[] {
  const found: string[] = [];
  const compare = (one: unknown, other: unknown, at: string, depth: number) => {
    const [from, before] = open(one);
    const [to, after] = open(other);
    // Only the member knows the type behind a reference.
    if (from === 'same' || to === 'same' || depth > MAX_DEPTH) return;
    if (from !== to) return void found.push(`${clip(at, MAX_SHOWN)}: ${from} → ${to}`);
    for (const [step, part] of before) {
      if (after.has(step)) compare(part, after.get(step), pathTo(at, step), depth + 1);
    }
  };
  compare(JSON.parse(old), JSON.parse(value), path, 0);
  return found;
}

/** Returns the type of a value in typed JSON, and its parts by their steps. */
export function open(json: unknown): readonly [string, ReadonlyMap<string, unknown>] {
  if (typeof json !== 'object' || json === null) {
    return [json === null ? 'null' : typeof json, new Map()];
  }
  if (Array.isArray(json)) return ['array', fieldsOf(json)];
  const [tag = '', ...others] = Object.keys(json);
  if (others.length > 0 || !tag.startsWith('$')) return ['object', fieldsOf(json)];
  const type = TYPES_OF_TAGS.get(tag) ?? tag.slice(1);
  const body = (json as TaggedJson)[tag];
  if (type === 'object' || type === 'dictionary') return [type, fieldsOf(body)];
  if (type !== 'Map' || !Array.isArray(body)) return [type, new Map()];
  const pairs = body.filter(Array.isArray);
  const stepOf = (key: unknown) =>
    typeof key === 'string' ? stepOfText(key) : stepOfJson(JSON.stringify(key) ?? '');
  return [type, new Map(pairs.map(([key, part]) => [stepOf(key), part]))];
}

function fieldsOf(json: unknown): ReadonlyMap<string, unknown> {
  return new Map(Object.entries(json ?? {}).map(([key, part]) => [stepOfText(key), part]));
}

function escapeStep(text: string): string {
  return text.replaceAll('~', '~0').replaceAll('/', '~1');
}

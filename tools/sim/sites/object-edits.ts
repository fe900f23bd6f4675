// The workload of a run with objects: users add, change and remove fields, nested ones too. They
// meet on a few shared fields, and sometimes write equal values there.
import { decodeUtf8 } from '../../../src/lib/encodings.ts';
import type { Version } from '../../../src/versions/index.ts';
import type { FieldChange } from './field-ledger.ts';
import type { Objects } from './plan.ts';
import type { World } from './world.ts';

export interface Editor {
  latest(key: string): Version | undefined;
  /** A user writes an object, which differs from the one before in these fields. */
  edit(key: string, value: object, changes: readonly FieldChange[]): void;
}

interface Fields {
  [name: string]: Fields | string;
}

const KEYS = ['doc', 'doc', 'doc', 'other doc'];
const PARENTS = [[], [], [], ['in'], ['in', 'a.b/~'], ['temporary']];
const SHARED_NAMES = ['x', '', '__proto__'];

export function editObject(world: World, site: Editor, objects: Objects): void {
  const { burst, fields, isContended } = objects;
  const key = world.pick(KEYS);
  for (let left = 1 + world.below(burst); left > 0; left--) {
    const content = site.latest(key)?.content;
    const value: Fields = content === undefined ? {} : JSON.parse(decodeUtf8(content));
    const changes =
      content === undefined
        ? Array.from({ length: fields }, (_, at) => ({ path: [`f${at}`], value: 'first' }))
        : [drawChange(world, value, isContended)];
    // A write of the value that a field has already is no edit of that field.
    const made = changes.filter((change) => apply(value, change));
    site.edit(key, value, made);
  }
}

function drawChange(world: World, object: Fields, isContended: boolean): FieldChange {
  world.count('edit');
  const unique = `v${world.events['edit']}`;
  const luck = world.random();
  if (isContended)
    return { path: [world.pick(SHARED_NAMES)], value: luck < 0.25 ? undefined : unique };
  const paths = pathsIn(object, []);
  if (luck < 0.35 || paths.length === 0) {
    return { path: [...world.pick(PARENTS), unique], value: unique };
  }
  if (luck < 0.55) return { path: world.pick(paths), value: unique };
  if (luck < 0.75) return { path: world.pick(paths), value: undefined };
  if (luck < 0.78) return { path: ['temporary'], value: undefined };
  const path = [...world.pick(PARENTS.slice(0, 4)), world.pick(SHARED_NAMES)];
  return { path, value: luck < 0.88 ? world.pick(['on', 'off']) : unique };
}

function pathsIn(object: Fields, parent: readonly string[]): readonly (readonly string[])[] {
  return Object.entries(object).flatMap(([name, value]) => {
    return typeof value === 'string' ? [[...parent, name]] : pathsIn(value, [...parent, name]);
  });
}

/** Returns false if nothing has changed. */
function apply(object: Fields, { path: [name = '', ...rest], value }: FieldChange): boolean {
  const before = Object.hasOwn(object, name) ? object[name] : undefined;
  if (rest.length === 0 && value === undefined) return before !== undefined && delete object[name];
  const after = rest.length === 0 ? value : (before ?? {});
  // An assignment to `__proto__` would make no field.
  Object.defineProperty(object, name, { value: after, enumerable: true, configurable: true });
  return rest.length === 0 ? before !== value : apply(after as Fields, { path: rest, value });
}

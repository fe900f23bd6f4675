// Converts a conflict into the sample for the page: both sides and their base, as short strings.
import { isPlainObject } from '../lib/check-arguments.ts';
import type { StoredConflict } from '../sync/index.ts';
import type { ConflictSample } from './messages.ts';
import { short, shortName } from './part.ts';

const MAX_TEXT = 300;

type ConflictSideValue = Pick<StoredConflict<unknown>['conflict']['source'], 'content' | 'deleted'>;

export function conflictSample(
  { conflict, openedAt }: StoredConflict<unknown>,
  nowMs: number,
  showsValues: boolean,
): ConflictSample {
  const { base, key, source, target } = conflict;
  const sides = base === undefined ? [target, source] : [target, source, base];
  const hidden = sides.map(({ deleted }) => (deleted ? 'deleted' : 'hidden'));
  const [here = '', there = '', before] = showsValues ? textsOf(sides) : hidden;
  const [site = ''] = source.stamp.dot.site.split('@');
  return {
    key: short(key),
    openForMs: nowMs - openedAt,
    base: before,
    here,
    there,
    site: shortName(site),
  };
}

/**
 * For objects, only the fields that differ are kept: in a long value they would be hard to find.
 */
function textsOf(sides: readonly ConflictSideValue[]): readonly string[] {
  const all = sides.flatMap(({ content, deleted }) => (deleted ? [] : [content]));
  const names = all.every(isPlainObject)
    ? new Set(all.flatMap((each) => Object.keys(each)))
    : undefined;
  const differing = [...(names ?? [])].filter((name) => {
    return new Set(all.map((each) => textOf(Reflect.get(each as object, name)))).size > 1;
  });
  const isWhole = [0, names?.size].includes(differing.length);
  return sides.map(({ content, deleted }) => {
    if (deleted) return 'deleted';
    if (isWhole || !isPlainObject(content)) return short(textOf(content), MAX_TEXT);
    const parts = differing.flatMap((name) => {
      return Object.hasOwn(content, name)
        ? [`${JSON.stringify(name)}:${textOf(content[name])}`]
        : [];
    });
    return short(`{${[...parts, '…'].join(', ')}}`, MAX_TEXT);
  });
}

/** Values may have any type, as the host's codec decodes them. */
function textOf(value: unknown): string {
  if (value instanceof Uint8Array) return `${value.length} bytes`;
  const replace = (_: string, part: unknown) => (typeof part === 'bigint' ? `${part}` : part);
  try {
    return JSON.stringify(value, replace) ?? String(value);
  } catch {
    return 'a value that cannot be shown';
  }
}

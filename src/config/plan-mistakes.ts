// Finds what an import would do to the stored keys that its author probably does not intend. A dry
// run lists these mistakes, and an import refuses them. Values may be secret, so the messages have
// only names and types.
import { printable } from '../errors.ts';
import { invalidArgument } from '../lib/error-helpers.ts';
import { lacksSeparator } from '../lib/lacks-separator.ts';
import { typeChangeOf, valueTypeOf } from '../lib/value-type.ts';
import type { StoredContent } from './entries.ts';
import { quoted } from './tree.ts';
import { Warnings } from './warnings.ts';

export interface KeyTypeChange {
  readonly key: string;
  readonly message: string;
}

const NAMED_TYPE_CHANGES = 20;
const WHOLE = 'to store one value, wrap it in $value in a JSON or YAML file';
const EXTENDS = `new keys do not become parts of a stored object or list; ${WHOLE}`;
const SPLIT_ROLLOUT = `a gradual release becomes several keys; ${WHOLE}`;
const RESPELT =
  'a number would be read with other digits, as 1.1 for 1.10; to keep them, put it in quotes';
const ROLLOUT_VALUE = '.rollout.value';

/** Throws ERR_INVALID_OPTION. No import needs such a prefix, so `force` does not allow one. */
export function checkPrefix(prefix: string): void {
  if (!lacksSeparator(prefix)) return;
  const harm = `the name 'a' would become ${quoted(`${prefix}a`)}`;
  const advice = 'end the prefix with a slash or a dot';
  throw invalidArgument(`the prefix ${quoted(prefix)} has no separator, so ${harm}; ${advice}`);
}

export class PlanMistakes {
  readonly typeChanges: KeyTypeChange[] = [];
  readonly #others = new Warnings();
  /** The stored objects and lists that the file does not name. */
  readonly #containers = new Set<string>();

  /** Throws ERR_INVALID_OPTION for a pattern, which `force` does not allow either. */
  unusedException(start: string, hasWrites: boolean): void {
    const message = `the exception ${quoted(start)} has no effect: no name begins with that text`;
    if (start.includes('*')) {
      throw invalidArgument(`${message}; write the beginning of the names without *, as in db.`);
    }
    if (hasWrites) this.#others.add(message);
  }

  respelt(key: string): void {
    this.#others.add(RESPELT, key);
  }

  missingFromFile(key: string, { content, contentType }: StoredContent): void {
    const type = valueTypeOf(content, contentType);
    if (type === 'an object' || type === 'a list') this.#containers.add(key);
  }

  changed(key: string, before: StoredContent, after: StoredContent): void {
    const change = typeChangeOf(before, after);
    if (change === undefined) return;
    const message = `the type of ${quoted(key)} changes from ${change.from} to ${change.to}`;
    this.typeChanges.push({ key, message: printable(message) });
  }

  /** Call it after all calls of `missingFromFile`. */
  added(key: string): void {
    for (const { index } of this.#containers.size === 0 ? [] : key.matchAll(/[.[]/g)) {
      if (this.#containers.has(key.slice(0, index))) return this.#others.add(EXTENDS, key);
    }
    if (key.endsWith(ROLLOUT_VALUE)) {
      this.#others.add(SPLIT_ROLLOUT, key.slice(0, -ROLLOUT_VALUE.length));
    }
  }

  messages(): readonly string[] {
    const messages = this.typeChanges.slice(0, NAMED_TYPE_CHANGES).map(({ message }) => message);
    const more = this.typeChanges.length - messages.length;
    if (more > 0) messages.push(`further keys whose type changes: ${more}`);
    this.#others.report((message) => messages.push(message));
    return messages;
  }
}

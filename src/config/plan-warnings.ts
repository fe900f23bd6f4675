// Finds what an import would do to the stored keys that its author probably does not intend.
// Values may be secret, so the messages have only names and types.
import { printable } from '../errors.ts';
import { lacksSeparator } from '../lib/lacks-separator.ts';
import { valueTypeOf } from '../lib/value-type.ts';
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
const ROLLOUT_VALUE = '.rollout.value';

export class PlanWarnings {
  readonly typeChanges: KeyTypeChange[] = [];
  readonly #others = new Warnings();
  /** The stored objects and lists that the file does not name. */
  readonly #containers = new Set<string>();

  checkPrefix(prefix: string, deletions: number): void {
    if (!lacksSeparator(prefix)) return;
    const names = `the name 'a' becomes ${quoted(`${prefix}a`)}`;
    const deleted =
      deletions > 0 ? `, and keys such as ${quoted(`${prefix}-2/a`)} are deleted` : '';
    const advice = 'end the prefix with a slash or a dot';
    this.#others.add(
      `the prefix ${quoted(prefix)} has no separator, so ${names}${deleted}; ${advice}`,
    );
  }

  unusedException(start: string): void {
    this.#others.add(`the exception ${quoted(start)} has no effect: no name begins with that text`);
  }

  missingFromFile(key: string, { content, contentType }: StoredContent): void {
    const type = valueTypeOf(content, contentType);
    if (type === 'an object' || type === 'a list') this.#containers.add(key);
  }

  changed(key: string, before: StoredContent, after: StoredContent): void {
    const from = valueTypeOf(before.content, before.contentType);
    const to = valueTypeOf(after.content, after.contentType);
    if (from === to) return;
    const message = printable(`the type of ${quoted(key)} changes from ${from} to ${to}`);
    this.typeChanges.push({ key, message });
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

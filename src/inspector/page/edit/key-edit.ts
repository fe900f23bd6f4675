// Creates, changes, deletes or rolls back one key.
//
// Each write is conditional on `base`, the version that the person has seen. If another version
// has appeared, that becomes the base, and the person is shown it before anything can be saved. The
// draft is never touched.
import { typeChangeOf } from '../../../lib/value-type.ts';
import {
  contentOf,
  draftOf,
  faultOf,
  isSameContent,
  type KeyContent,
  type ValueDraft,
} from './content.ts';
import { Edit, type EditParts } from './edit.ts';
import type { KeyAddress, KeyVersion } from './keys-api.ts';

export type KeyIntent =
  | { readonly kind: 'create' | 'change' | 'delete' }
  | { readonly kind: 'rollback'; readonly version: number };

/** Somebody else has written `base`. `seen` is the content that the person knew before. */
export interface Overtaken {
  readonly seen: KeyContent | undefined;
}

const MAX_SEARCHED = 100;

export class KeyEdit extends Edit {
  readonly intent: KeyIntent;
  name: KeyAddress;
  draft: ValueDraft = { format: 'json', text: '' };
  /** The latest version that the person has seen. It may be a deletion. */
  base: KeyVersion | undefined;
  /** The content to write. Undefined deletes the key. */
  wanted: KeyContent | undefined;
  /** The version that a rollback restores. */
  restored: KeyVersion | undefined;
  overtaken: Overtaken | undefined;
  readonly #firstName: KeyAddress;
  #untouched = '';
  /** The last content that was seen. A draft keeps its type even if the key has been deleted. */
  #model: KeyContent | undefined;

  constructor(parts: EditParts, intent: KeyIntent, name: KeyAddress) {
    super(parts);
    this.intent = intent;
    this.name = name;
    this.#firstName = name;
  }

  get namespace(): string {
    return this.name.namespace;
  }

  get hasDraft(): boolean {
    return this.intent.kind === 'create' || this.intent.kind === 'change';
  }

  override get isDirty(): boolean {
    const { key, namespace } = this.#firstName;
    const isRenamed = this.name.key !== key || this.name.namespace !== namespace;
    return isRenamed || this.draft.text !== this.#untouched;
  }

  override get changesNothing(): boolean {
    const { base, restored } = this;
    const isSameLifetime =
      base?.expiresAt === restored?.expiresAt && base?.lease === restored?.lease;
    return isSameLifetime && isSameContent(base?.content, this.wanted);
  }

  get changedTypes(): readonly string[] {
    const [before, after] = [this.base?.content, this.wanted].map(
      (one) => one && { content: one.bytes, contentType: one.type },
    );
    const change = before && after && typeChangeOf(before, after);
    return change ? [`${change.from} becomes ${change.to}`] : [];
  }

  rename(name: KeyAddress): void {
    this.name = name;
    this.base = undefined;
    this.#model = undefined;
    this.overtaken = undefined;
  }

  protected override async load(): Promise<void> {
    const { intent, name } = this;
    const { api } = this.parts;
    if (intent.kind !== 'create') this.base = await api.current(name);
    if (intent.kind === 'rollback') {
      const target = await api.get(name, { version: intent.version });
      if (target?.content === undefined) throw new Error('This version is no longer stored.');
      this.restored = target;
      this.wanted = (await api.withLayout(name, target)).content;
    } else if (intent.kind === 'change' && this.base?.content !== undefined) {
      this.draft = draftOf(this.base.content);
      this.#untouched = this.draft.text;
    }
    this.step = this.hasDraft ? 'input' : 'review';
  }

  protected override async review(): Promise<void> {
    const { draft, name } = this;
    if (name.namespace === '' || name.key === '') throw new Error('Name a namespace and a key.');
    if (faultOf(draft) !== undefined) return;
    const latest = await this.parts.api.current(name);
    // The person has typed on in the meantime.
    if (this.name !== name || this.draft !== draft || this.#rebase(latest)) return;
    this.wanted = contentOf(draft, this.#model);
    this.overtaken = undefined;
    this.hasConsent = false;
    this.step = 'review';
  }

  protected override async save(reason: string): Promise<void> {
    if (this.changesNothing) return;
    this.requireConsent(this.changedTypes);
    const { intent, name, wanted } = this;
    const { api } = this.parts;
    const terms = { reason, revision: conditionOf(this.base) };
    const answer = await this.attempt(() => {
      if (intent.kind === 'rollback') return api.rollBack(name, intent.version, terms);
      return wanted === undefined ? api.delete(name, terms) : api.put(name, wanted, terms);
    });
    if (answer === undefined && !(await this.#wasApplied(reason))) return;
    this.isUncertain = false;
    if ((answer as { expired?: true } | undefined)?.expired) {
      this.result = 'That version has expired, so the key is absent.';
    } else if (intent.kind === 'rollback')
      this.result = `Rolled back to version ${intent.version}.`;
    else this.result = wanted === undefined ? 'Deleted. A rollback brings it back.' : 'Saved.';
  }

  /** Looks for the write in the history. If it is not there, shows what is there instead. */
  async #wasApplied(reason: string): Promise<boolean> {
    const { api, author } = this.parts;
    const after = this.base?.version ?? 0;
    // Whatever is older than `latest` is in the history that is read after it.
    const latest = await api.current(this.name);
    const { versions } = await api.history(this.name, { after, limit: MAX_SEARCHED });
    for (const [at, one] of versions.entries()) {
      // A write that follows another version than the base has not had this condition.
      if (conditionOf(versions[at - 1] ?? this.base) !== conditionOf(this.base)) continue;
      if (one.createdBy !== author() || one.reason !== reason) continue;
      if (isSameContent((await api.withLayout(this.name, one)).content, this.wanted)) return true;
    }
    // Only the version right after the base can be that of a write with this condition.
    const [next] = versions;
    const isRuledOut = next?.version === after + 1 && next.createdBy !== author();
    if (!this.#rebase(latest)) {
      this.problem ||= 'The key was changed in the meantime, and nothing was saved. Try again.';
      return false;
    }
    this.problem = '';
    if (isRuledOut) this.isUncertain = false;
    if (this.hasDraft) this.step = 'input';
    return false;
  }

  /** Returns true if the key is not as the person has seen it. */
  #rebase(latest: KeyVersion | undefined): boolean {
    const seen = this.base;
    this.base = latest;
    this.#model = latest?.content ?? seen?.content ?? this.#model;
    if (conditionOf(latest) === conditionOf(seen)) return false;
    this.hasConsent = false;
    // A draft still lacks the earlier changes, so the difference keeps including them.
    this.overtaken = (this.hasDraft ? this.overtaken : undefined) ?? { seen: seen?.content };
    return true;
  }
}

function conditionOf(latest: KeyVersion | undefined): number {
  return latest?.content === undefined ? 0 : latest.revision;
}

// Sets, deletes or adds one value in a machine's state, or undoes a patch.
//
// A patch names the old value, the machine's version, and the latest patch that the page has seen.
// The old value alone would not make it safe to repeat: deleting the first item of `[1, 1]` would
// succeed twice. With the latest patch, only the very next one in the list can be ours.
import { clip } from '../../../lib/clip.ts';
import { compactJson } from '../../../lib/json-lines.ts';
import { findInexactNumber } from '../../../lib/json-numbers.ts';
import { checkJson } from '../../../lib/json-syntax.ts';
import { draftOf, faultOf, textContent, type ValueDraft } from '../edit/content.ts';
import { Edit, type EditParts } from '../edit/edit.ts';
import { ApiError } from '../edit/send-request.ts';
import type { MachineApi, PatchBody, SeenPage, SeenPatch } from './machine-api.ts';
import {
  joinTags,
  keyOfStep,
  pathTo,
  stepOfJson,
  stepOfText,
  typeChanges,
} from './typed-values.ts';

/** The path of `add` is that of the container. `guard` is from the read that the person saw. */
export type PatchIntent =
  | {
      readonly kind: 'set' | 'delete' | 'add';
      readonly path: string;
      readonly guard?: string | undefined;
    }
  | { readonly kind: 'undo'; readonly path: string; readonly patch: SeenPatch };

const MAX_SHOWN = 200;
const OVERTAKEN = 'Another patch came first, and nothing of yours was saved. Try again.';
const MOVED = 'This item has moved or changed. Close this dialog, and find the item again.';
const CONSENT = /; to allow that, set (\w+).*/s;

export class PatchEdit extends Edit<MachineApi> {
  readonly intent: PatchIntent;
  draft: ValueDraft = { format: 'json', text: '' };
  /** The key to add, and whether it is typed JSON, which only a `Map` may have. */
  key = '';
  isKeyTyped = false;
  /** What was read at the path of the intent. */
  seen: SeenPage | undefined;
  /** The value that the person knew, if it or the machine's version has changed since. */
  overtaken: { readonly value: string | undefined; readonly version: number } | undefined;
  /** The reviewed change. Undefined stands for a path that does not exist. */
  path: string;
  old: string | undefined;
  value: string | undefined;
  changedTypes: readonly string[] = [];
  /** The member's warning if another path leads to an object that the patch removes. */
  sharing: string | undefined;
  mayUnshare = false;
  #guard: string | undefined;
  #version = 0;
  #latest = 0;
  #untouched = '';
  /** The requests with this `#latest`, of which at most one is applied. */
  #sent: PatchBody[] = [];

  constructor(parts: EditParts<MachineApi>, intent: PatchIntent) {
    super(parts);
    this.intent = intent;
    this.path = intent.path;
    this.#guard = intent.kind === 'undo' ? undefined : intent.guard;
  }

  get hasDraft(): boolean {
    return this.intent.kind === 'set' || this.intent.kind === 'add';
  }

  /** An array's next index and a set's key are not typed. */
  get needsKey(): boolean {
    return this.intent.kind === 'add' && !/^(array|Set)$/.test(this.seen?.type ?? '');
  }

  override get isDirty(): boolean {
    return this.key !== '' || this.draft.text !== this.#untouched;
  }

  override get changesNothing(): boolean {
    return this.old === this.value;
  }

  protected override async load(): Promise<void> {
    const { intent } = this;
    await this.#readAgain();
    if (intent.kind === 'undo') [this.old, this.value] = [intent.patch.value, intent.patch.old];
    if (intent.kind === 'add') this.isKeyTyped = /^[^"]/.test(this.#firstKey() ?? '');
    if (intent.kind === 'set') {
      const { format, text } = draftOf(textContent('application/json', this.old ?? ''));
      this.draft = { format, text: joinTags(text) };
      this.#untouched = this.draft.text;
    }
    this.step = this.hasDraft ? 'input' : 'review';
  }

  protected override async review(): Promise<void> {
    const { draft } = this;
    if (this.needsKey && this.key === '') throw new Error('Name a key.');
    if (faultOf(draft) !== undefined) return;
    refuseInexact(draft.text);
    const outcome = await this.#readAgain();
    if (outcome === 'applied') this.result += ' That was your earlier attempt, not any later text.';
    if (outcome === 'applied' || outcome === 'changed' || draft !== this.draft) return;
    const value = compactJson(draft.text);
    this.changedTypes = this.old === undefined ? [] : typeChanges(this.old, value, this.path);
    if (this.intent.kind === 'add') this.#placeNew(value);
    this.value = value;
    this.hasConsent = false;
    this.overtaken = undefined;
    this.step = 'review';
  }

  protected override async save(reason: string): Promise<void> {
    if (this.changesNothing) return;
    const { intent, old, path, value } = this;
    const changeType = this.changedTypes.length > 0;
    this.requireConsent(this.changedTypes);
    const change =
      intent.kind === 'undo' ? { undo: intent.patch.id } : { path, changeType, guard: this.#guard };
    const conditions = { version: this.#version, after: this.#latest };
    const unshare = this.mayUnshare || undefined;
    const body: PatchBody = { ...change, old, value, reason, unshare, ...conditions };
    this.#sent.push(body);
    try {
      const answer = await this.attempt(() => this.parts.api.patch(body, path));
      if (answer !== undefined) return this.#finish(answer.id);
    } catch (error) {
      if (!(error instanceof ApiError)) throw error;
      if (error.code === 'ERR_INVALID_INPUT') throw this.#askForConsent(error);
      if (error.code !== 'ERR_CONDITION') throw error;
      this.problem = error.message;
    }
    const outcome = await this.#readAgain();
    if (outcome === 'overtaken') this.problem = OVERTAKEN;
    if (outcome === 'same') await this.#explainUndo();
    if (outcome !== 'changed') return;
    this.problem = '';
    if (this.hasDraft) this.step = 'input';
  }

  #askForConsent({ message }: ApiError): Error {
    const warning = message.replace(CONSENT, '.');
    if (CONSENT.exec(message)?.[1] === 'unshare') {
      this.sharing = warning;
      return new Error('This separates a shared object. Agree to that, or go back.');
    }
    this.changedTypes = [warning];
    return new Error('This changes a type. Agree to that, or go back.');
  }

  /** The member advises reading the value again, which does not help an undo. */
  async #explainUndo(): Promise<void> {
    const { intent, path, problem } = this;
    if (intent.kind !== 'undo' || !problem.endsWith('read it again.')) return;
    const { value } = await this.parts.api.state({ path, limit: 1 });
    const now = value === undefined ? '' : ` It is now ${clip(value, MAX_SHOWN)}.`;
    const why = `The value has changed since patch ${intent.patch.id}, so nothing was undone.`;
    this.problem = `${why}${now} To replace it, edit it under State.`;
  }

  /** Reads the latest patch and then the value, and tells what has happened since the last time. */
  async #readAgain(): Promise<'applied' | 'changed' | 'overtaken' | 'same'> {
    const { entries: [latest] = [], version } = await this.parts.api.patches({ limit: 1 });
    const latestId = latest?.id ?? 0;
    const isOvertaken = latestId !== this.#latest;
    if (isOvertaken && (await this.#wasApplied())) return 'applied';
    const known = this.#version === 0 ? undefined : { value: this.old, version: this.#version };
    this.#version = this.intent.kind === 'undo' ? version : await this.#readValue();
    this.#latest = latestId;
    if (isOvertaken) this.#sent = [];
    if (known === undefined || (known.value === this.old && known.version === this.#version)) {
      return isOvertaken ? 'overtaken' : 'same';
    }
    // A draft still lacks the earlier changes, so the difference keeps including them.
    this.overtaken = (this.hasDraft ? this.overtaken : undefined) ?? known;
    return 'changed';
  }

  /** Returns the version of the machine. */
  async #readValue(): Promise<number> {
    const { kind, path } = this.intent;
    const seen = await this.parts.api.state({ path, limit: 1 });
    this.#guard ??= seen.guard;
    if (seen.guard !== this.#guard) throw new Error(MOVED);
    if (kind !== 'add' && seen.value === undefined) {
      throw new Error(`A patch must name the whole old value, but ${seen.partial}.`);
    }
    this.seen = seen;
    if (kind !== 'add') this.old = seen.value;
    return seen.version;
  }

  /** Call it once a later patch exists. If that is not ours, ours will never be applied. */
  async #wasApplied(): Promise<boolean> {
    if (this.#sent.length === 0) return false;
    const { api, author } = this.parts;
    const { entries: [next] = [] } = await api.patches({ cursor: this.#latest + 1, limit: 1 });
    if (next === undefined) throw new Error('The list of patches no longer reaches back to yours.');
    const isOurs = next.by === author() && this.#sent.some((body) => isRecordOf(body, next));
    if (isOurs) this.#finish(next.id);
    this.isUncertain = false;
    return isOurs;
  }

  #finish(id: number): void {
    const { intent } = this;
    const undone = intent.kind === 'undo' ? `Patch ${intent.patch.id} is undone. ` : '';
    this.result = `${undone}Saved as patch ${id}.`;
  }

  /** A new key of another type than the first one would not be found where it is expected. */
  #placeNew(value: string): void {
    const { intent, isKeyTyped, key, seen } = this;
    if (seen?.type !== 'Map' && seen?.type !== 'Set') {
      this.path = pathTo(intent.path, seen?.type === 'array' ? `${seen.size}` : stepOfText(key));
      return;
    }
    const json = seen.type === 'Set' ? value : isKeyTyped ? key : JSON.stringify(key);
    if (checkJson(json).fault !== undefined) throw new Error('The key is not JSON.');
    this.path = pathTo(intent.path, stepOfJson(compactJson(json)));
    this.changedTypes = typeChanges(this.#firstKey() ?? json, json, 'the type of the keys').slice(
      0,
      1,
    );
  }

  /** In typed JSON. Undefined if there is none, or it is an object. */
  #firstKey(): string | undefined {
    const step = this.seen?.entries?.[0]?.path?.split('/').at(-1);
    if (step === undefined || step.startsWith('~#')) return undefined;
    return step.startsWith('~=') ? keyOfStep(step) : JSON.stringify(keyOfStep(step));
  }
}

/** The member would refuse these after the review. */
function refuseInexact(json: string): void {
  const number = findInexactNumber(json);
  if (number !== undefined) {
    throw new Error(`JavaScript cannot hold ${number} exactly. Use a string, or a $bigint.`);
  }
  const { duplicate } = checkJson(json);
  if (duplicate !== undefined) throw new Error(`The field ${duplicate} occurs twice. Remove one.`);
}

/** The member writes paths and numbers in its own way. */
function isRecordOf(body: PatchBody, patch: SeenPatch): boolean {
  if (patch.reason !== body.reason || patch.undoes !== body.undo) return false;
  const exact = (_: string, value: unknown) => (Object.is(value, -0) ? { $number: '-0' } : value);
  const json = (text: string | undefined) => text && JSON.stringify(JSON.parse(text), exact);
  const keysOf = (path: string) =>
    path.split('/').map((step) => {
      const key = keyOfStep(step);
      return step.startsWith('~=') ? json(key) : JSON.stringify(key);
    });
  const isSamePath = `${keysOf(body.path ?? patch.path)}` === `${keysOf(patch.path)}`;
  return isSamePath && json(patch.value) === json(body.value);
}

// Explores everything that a small cluster of real cores can do. It goes breadth first, so the
// first counterexample is a shortest one. What can happen is in successors.ts.
import { assert } from '../../src/lib/assert.ts';
import { canonicalOf } from './canon.ts';
import { Catalog } from './catalog.ts';
import { checkScope, DEFAULT_SCOPE, idOf, type Scope } from './scope.ts';
import { Successors, type SuccessorVisitor } from './successors.ts';
import { describeAction } from './wording.ts';
import { decodeWorld, type ExploredWorld } from './world.ts';

/** The result of `explore`. */
export interface Exploration {
  readonly states: number;
  /** The number of transitions between states, including those to known states. */
  readonly transitions: number;
  /** The number of actions that lead to the farthest state. */
  readonly depth: number;
  /** False when `maxStates` or a violation ended the exploration. */
  readonly complete: boolean;
  readonly violation?: Counterexample;
}

/** A broken invariant, with the steps that lead to it. */
export interface Counterexample {
  readonly message: string;
  /** What happened, from the beginning to the action that broke a rule. */
  readonly path: readonly string[];
}

/**
 * Explores a scope. It is deterministic: the same scope has the same states in the same order.
 * Throws ERR_INVALID_OPTION for a limit that makes no sense.
 */
export function explore(scope: Partial<Scope> = {}): Exploration {
  const whole = { ...DEFAULT_SCOPE, ...scope };
  checkScope(whole);
  return new StateSearch(whole).run();
}

class StateSearch {
  readonly #scope: Scope;
  readonly #catalog: Catalog;
  readonly #successors: Successors;
  /**
   * Every state, in the order of discovery, with the state and the action from which it was first
   * reached.
   */
  readonly #texts: string[] = [];
  readonly #parents: number[] = [];
  readonly #ordinals: number[] = [];
  readonly #seen = new Set<string>();
  #transitions = 0;
  #violation: Counterexample | undefined;

  constructor(scope: Scope) {
    this.#scope = scope;
    this.#catalog = new Catalog(scope);
    this.#successors = new Successors(scope, this.#catalog);
  }

  run(): Exploration {
    this.#discover(this.#successors.first(), 0, 0);
    let depth = 0;
    let layerEnd = 1;
    let at = 0;
    for (; at < this.#texts.length && this.#violation === undefined; at++) {
      if (this.#texts.length >= this.#scope.maxStates) break;
      if (at === layerEnd) {
        depth++;
        layerEnd = this.#texts.length;
      }
      this.#expand(at);
    }
    const complete = this.#violation === undefined && at === this.#texts.length;
    const figures = { states: this.#texts.length, transitions: this.#transitions, depth, complete };
    return this.#violation === undefined ? figures : { ...figures, violation: this.#violation };
  }

  #expand(from: number): void {
    let ordinal = 0;
    this.#successors.each(this.#worldAt(from), (_, outcome) => {
      if (this.#violation !== undefined) return;
      this.#transitions++;
      if ('message' in outcome) {
        this.#violation = { message: outcome.message, path: this.#pathTo(from, ordinal) };
      } else {
        this.#discover(outcome, from, ordinal++);
      }
    });
  }

  #discover(world: ExploredWorld, from: number, ordinal: number): void {
    const { text } = canonicalOf(world, this.#catalog);
    if (this.#seen.has(text)) return;
    this.#seen.add(text);
    this.#texts.push(text);
    this.#parents.push(from);
    this.#ordinals.push(ordinal);
  }

  #worldAt(state: number): ExploredWorld {
    return decodeWorld(this.#texts[state] ?? '', this.#scope.members);
  }

  /**
   * Actions are not stored but repeated: the successors of a state always come in the same order.
   */
  #pathTo(from: number, last: number): readonly string[] {
    const ways: { readonly from: number; readonly ordinal: number }[] = [{ from, ordinal: last }];
    for (let at = from; at > 0; at = this.#parents[at] ?? 0) {
      ways.unshift({ from: this.#parents[at] ?? 0, ordinal: this.#ordinals[at] ?? 0 });
    }
    let names: readonly string[] = Array.from({ length: this.#scope.members }, (_, at) => idOf(at));
    return ways.map((way) => {
      const [action, outcome] = this.#take(way.from, way.ordinal);
      const text = describeAction(action, names);
      if (!('message' in outcome)) names = this.#renameNames(names, outcome);
      return text;
    });
  }

  #take(from: number, ordinal: number): Parameters<SuccessorVisitor> {
    let at = 0;
    let taken: Parameters<SuccessorVisitor> | undefined;
    this.#successors.each(this.#worldAt(from), (action, outcome) => {
      if (at++ === ordinal) taken = [action, outcome];
    });
    assert(taken !== undefined, 'the same state has the same successors');
    return taken;
  }

  /** The names of the members after the state was replaced by the one that represents it. */
  #renameNames(names: readonly string[], world: ExploredWorld): readonly string[] {
    const renaming = this.#catalog.renamings[canonicalOf(world, this.#catalog).way] ?? [];
    const renamed = [...names];
    for (const [at, name] of names.entries()) renamed[renaming[at] ?? at] = name;
    return renamed;
  }
}

// Decides which `AsyncLocalStorage` context the host's functions see.
//
// The problem: a member does the work of many callers at once, in the context of whichever caller
// has woken it. A command would read another request's user from there.
//
// The rule: a state machine runs in an empty context, because its caller may be on another member.
// A handler or a listener runs in the context in which it was registered.
import { AsyncResource } from 'node:async_hooks';

const EMPTY = new AsyncResource('coxswain', { triggerAsyncId: 0, requireManualDestroy: true });

// This module may be imported inside a request, and no public API leaves all contexts. Node.js
// keeps what a resource has inherited under this symbol. Bun and Deno keep it in private fields.
for (const slot of Object.getOwnPropertySymbols(EMPTY)) {
  if (slot.description === 'context_frame') Reflect.set(EMPTY, slot, undefined);
}

export function inEmptyContext<A extends unknown[], R>(run: (...args: A) => R, ...args: A): R {
  return EMPTY.runInAsyncScope(run, undefined, ...args);
}

/** Returns a function that always calls `run` in the present context. */
export function bindContext<A extends unknown[], R>(run: (...args: A) => R): (...args: A) => R {
  const resource = new AsyncResource('coxswain');
  return (...args) => resource.runInAsyncScope(run, undefined, ...args);
}

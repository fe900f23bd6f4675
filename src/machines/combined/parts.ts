// The types of a combined machine. Each command, result, query and answer names the part that it
// belongs to.
import type { StateMachine } from '../../contracts/index.ts';

/**
 * Any state machine.
 *
 * @category Combined machines
 */
export type AnyMachine = StateMachine<never, unknown, never, unknown>;

/**
 * State machines that share one log, by name.
 *
 * @category Combined machines
 */
export type Parts = Readonly<Record<string, AnyMachine>>;

/**
 * The version of each part. A part that is missing is not active.
 *
 * @category Combined machines
 */
export type PartVersions<P extends Parts> = { readonly [K in keyof P]?: number };

/**
 * The commands of a state machine.
 *
 * @category Combined machines
 */
export type CommandOf<M> = M extends { apply(command: infer C, ...more: never): unknown }
  ? C
  : never;
/**
 * What a state machine returns for commands.
 *
 * @category Combined machines
 */
export type ResultOf<M> = M extends { apply(...args: never): infer R } ? Awaited<R> : never;
/**
 * The queries of a state machine.
 *
 * @category Combined machines
 */
export type QueryOf<M> = M extends { query(query: infer Q): unknown } ? Q : never;
/**
 * What a state machine answers.
 *
 * @category Combined machines
 */
export type AnswerOf<M> = M extends { query(...args: never): infer A } ? Awaited<A> : never;

/**
 * A command for one part of a combined machine.
 *
 * @category Combined machines
 */
export type PartCommand<P extends Parts> = {
  readonly [K in keyof P & string]: { readonly part: K; readonly command: CommandOf<P[K]> };
}[keyof P & string];

/**
 * `isMissing`: the part was not active on every member, so the command had no effect.
 *
 * @category Combined machines
 */
export type PartResult<P extends Parts> = {
  readonly [K in keyof P & string]: {
    readonly part: K;
    readonly result: ResultOf<P[K]>;
    readonly isMissing?: boolean;
  };
}[keyof P & string];

/**
 * A query for one part of a combined machine.
 *
 * @category Combined machines
 */
export type PartQuery<P extends Parts> = {
  readonly [K in keyof P & string]: { readonly part: K; readonly query: QueryOf<P[K]> };
}[keyof P & string];

/**
 * An answer from one part of a combined machine.
 *
 * @category Combined machines
 */
export type PartAnswer<P extends Parts> = {
  readonly [K in keyof P & string]: { readonly part: K; readonly answer: AnswerOf<P[K]> };
}[keyof P & string];

// The building block of the checks that TypeScript makes on definitions and ranges.

/**
 * Becomes `Demand` if `Verdict` is `'wrong'`, and `unknown` if it is `string`. In a generic
 * function, TypeScript may be unable to decide the verdict. A conditional type would then refuse
 * every argument, while this lookup falls back to `string`, and accepts it.
 *
 * @category Inferred types
 */
export type IfWrong<Verdict extends string, Demand> = {
  readonly [verdict: string]: unknown;
  readonly wrong: Demand;
}[Verdict];

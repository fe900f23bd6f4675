// Where the state of a machine on one member comes from. Equal states can both be wrong, so a
// comparison also needs to know which code made a state, and whether callers got results from it.
//
// A *stand-in* is code that runs a version for which it was not written: that of a release without
// `previous`, until every member has it. A state is *proven* unless a stand-in has changed it since
// it was last equal to a proven one.

/** The leader of a term has given results with this code, up to this entry. */
export type AnswerMark = readonly [term: number, code: string, index: number];

/** Snapshots, repairs and reports carry it, so it is plain JSON. */
export interface Provenance {
  /** The last entry at which a stand-in has changed the state, or 0 if it is proven. */
  readonly unprovenAt: number;
  /** The version in which a stand-in has differed from the right code, or 0. */
  readonly differedIn: number;
  /** The codes that have changed it since all voters were equal, each with its last entry. */
  readonly codes: readonly (readonly [code: string, index: number])[];
  /** The results that were given from this state, or an equal one, since then. */
  readonly answers: readonly AnswerMark[];
  /** The member whose snapshot it continues, until all voters are equal again. */
  readonly copyOf?: string | undefined;
  /** The last entries since then whose commands have thrown. */
  readonly threwAt?: readonly number[] | undefined;
  /** More of its commands have thrown than on another member. */
  readonly hasFailedAlone?: boolean | undefined;
}

export const FIRST_PROVENANCE: Provenance = {
  unprovenAt: 0,
  differedIn: 0,
  codes: [],
  answers: [],
};

/** The lists grow only while a voter is down. */
export const MAX_MARKS = 32;

/** This code has changed the state up to an entry. */
export function withSteps(before: Provenance, code: string, index: number): Provenance {
  const codes = [...before.codes.filter(([each]) => each !== code), [code, index] as const];
  return { ...before, codes: codes.slice(-MAX_MARKS) };
}

export function withThrows(before: Provenance, indexes: readonly number[]): Provenance {
  return { ...before, threwAt: [...(before.threwAt ?? []), ...indexes].slice(-MAX_MARKS) };
}

export function withAnswers(before: Provenance, more: readonly AnswerMark[]): Provenance {
  const byTerm = new Map<number, AnswerMark>();
  for (const mark of [...before.answers, ...more]) {
    const [term, , index] = mark;
    if (index > (byTerm.get(term)?.[2] ?? 0)) byTerm.set(term, mark);
  }
  const answers = [...byTerm.values()].sort(([one], [other]) => one - other);
  return { ...before, answers: answers.slice(-MAX_MARKS) };
}

/** The state at this entry was equal to a proven one. */
export function provenUpTo(before: Provenance, index: number): Provenance {
  return before.unprovenAt > index ? before : { ...before, unprovenAt: 0 };
}

/** All voters had the same state at this entry, so nothing before it tells them apart. */
export function agreedUpTo(before: Provenance, index: number): Provenance {
  const { answers, codes, differedIn, threwAt = [], unprovenAt } = before;
  return {
    unprovenAt,
    differedIn,
    codes: codes.filter(([, last]) => last > index),
    answers: answers.filter(([, , last]) => last > index),
    threwAt: threwAt.filter((each) => each > index),
  };
}

/** What a repair leaves of the provenance of its source and of its target. */
export function afterRepair(source: Provenance, target: Provenance): Provenance {
  const differedIn = Math.max(source.differedIn, target.differedIn);
  const { answers, threwAt, unprovenAt } = source;
  return { unprovenAt, differedIn, codes: [], answers, threwAt };
}

/** True if a command has thrown on `side`, and is known not to have on one of the `others`. */
export function hasFailedAlone(
  side: readonly Provenance[],
  others: readonly Provenance[],
): boolean {
  const isAlone = (index: number) =>
    others.some(({ threwAt = [] }) => {
      const isListed = threwAt.length < MAX_MARKS || index > (threwAt[0] as number);
      return isListed && !threwAt.includes(index);
    });
  return side.some((each) => each.hasFailedAlone || each.threwAt?.some(isAlone));
}

/** The marks of `side` whose results none of the `others` has. */
export function answersOnlyIn(
  side: readonly Provenance[],
  others: readonly Provenance[],
): readonly AnswerMark[] {
  const known = others.flatMap(({ answers }) => answers);
  return side
    .flatMap(({ answers }) => answers)
    .filter(([term, , index]) => !known.some(([its, , last]) => its === term && last >= index));
}

/**
 * The last entry whose result came from `replaced`, while other code may have applied it in the
 * `received` state. 0 if there is none.
 */
export function lastAnswerRedone(replaced: Provenance, received: Provenance): number {
  const isRedone = ([, code, index]: AnswerMark) =>
    !received.codes.some(([its, last]) => its === code && last >= index);
  const marks = answersOnlyIn([replaced], [received]).filter(isRedone);
  return Math.max(0, ...marks.map(([, , index]) => index));
}

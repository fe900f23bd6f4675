// What the machine in `billing.ts` stores, and what a run observes of its calls.

export interface BillRequest {
  readonly key: string;
  readonly cents: number;
}

/** One run of the command. */
export interface Bill extends BillRequest {
  readonly id: string;
  readonly timeMs: number;
  readonly trueMs: number;
  readonly dateMs: number;
  /** The `wallMs` of each run of its timer. */
  closedMs: readonly number[];
  doneCount: number;
  isCancelled: boolean;
}

export interface BillingHistory {
  /** `answer` is the ID of a bill, or the code of a refusal. */
  readonly answers: (BillRequest & { startMs: number; endMs: number; answer: string })[];
  /** The handlers that were given another ID than their command had chosen. */
  readonly wrongIds: string[];
  final?: { readonly bills: readonly Bill[]; readonly wallMs: number };
}

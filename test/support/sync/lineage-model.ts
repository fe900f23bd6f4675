// Sites that replicate by the pure functions of `versions/lineage`, and by nothing else. Every
// write also has a serial number and its true causal past, which no rule reads.
import { joinVectors } from 'coxswain/versions';
import {
  areLines,
  areOnLines,
  covers,
  createRunId,
  headsBeyond,
  inPieces,
  lastRunsOf,
  linesFor,
  mayApply,
  reconcile,
  splitDot,
  splitVector,
  withHeads,
  withoutEmptyRun,
  withRun,
} from '../../../src/versions/internal.ts';

export class ModelSite {
  revision = 0;
  lines = {};
  splits = [];
  /** All writes that this site has stored, each with its dot and its context. */
  writes = [];
  known = {};

  constructor(name, random) {
    this.name = name;
    this.id = `${name}@1`;
    this.random = random;
  }

  /** No field is ever changed in place, so a shallow copy is an image. */
  copy() {
    return Object.assign(new ModelSite(this.name, this.random), this);
  }

  /** Clocks are wrong at random, so a later run may have a lower id. */
  start() {
    const id = createRunId(this.random() * 1e5, BigInt(Math.floor(this.random() * 2 ** 32)));
    this.lines = { ...this.lines, [this.id]: withRun(this.lines[this.id], [this.revision, id, 0]) };
    this.process = id;
    return this;
  }

  get vector() {
    return { ...this.known, [this.id]: this.revision };
  }

  write(serial, key) {
    const seen = this.writes.filter((each) => each.key === key);
    const dot = { site: this.id, revision: ++this.revision };
    const ctx = seen.map((each) => each.ctx).reduce(joinVectors, { [dot.site]: dot.revision });
    const past = new Set([serial, ...seen.flatMap((each) => [...each.past])]);
    this.writes = [...this.writes, { serial, key, dot, ctx, past }];
  }

  /** `theirs` are the last lines that this site has from the receiver, which may be outdated. */
  header(theirs) {
    const own = withoutEmptyRun({ ...this.lines[this.id], head: this.revision });
    const all = { ...this.lines, [this.id]: own };
    const lines = theirs === undefined ? lastRunsOf(all, 1) : linesFor(all, theirs);
    return { lines, vector: this.vector, splits: this.splits.length, process: this.process };
  }

  /** Returns true if the two sites may exchange writes. */
  meet({ lines }) {
    for (const piece of inPieces(lines, this.random() < 0.5 ? 2 : 100)) {
      if (!areLines(piece)) throw new Error(`${JSON.stringify(piece)} are no valid lines`);
      const own = { ...this.lines[this.id], head: this.revision };
      const joined = reconcile({ ...this.lines, [this.id]: own }, piece, this.id);
      this.lines = joined.lines;
      for (const split of joined.splits) this.#rename(split);
    }
    return areOnLines(lines, this.lines);
  }

  answer(request) {
    const isAgreed = this.meet(request);
    const writes = isAgreed && this.writes.filter(({ dot }) => !covers(request.vector, dot));
    return { ...this.header(request.lines), request, writes };
  }

  /** A part of a batch brings writes, but no vector. Returns true if the batch was applied. */
  apply({ lines, request, vector, writes }, isWhole) {
    if (!writes || request.process !== this.process) return false;
    if (!mayApply({ splits: request.splits, heads: lines }, this)) return false;
    this.lines = withHeads(this.lines, headsBeyond(this.lines, lines));
    for (const write of writes) {
      const { revision, site } = write.dot;
      if (this.writes.some(({ dot }) => dot.site === site && dot.revision === revision)) continue;
      if (!isWhole && this.random() < 0.5) continue;
      this.writes = [...this.writes, write];
      this.revision++;
    }
    if (isWhole) this.known = joinVectors(this.known, vector);
    return true;
  }

  #rename(split) {
    this.known = splitVector(this.vector, split);
    this.writes = this.writes.map((write) => {
      return { ...write, dot: splitDot(write.dot, split), ctx: splitVector(write.ctx, split) };
    });
    this.splits = [...this.splits, split];
    if (this.id === split.from) this.id = split.to;
  }
}

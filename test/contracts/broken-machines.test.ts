// Machines with one thing wrong: the suite for state machines finds each, and says what it is.
import { text } from 'node:stream/consumers';
import type { ApplyContext, Committed, StateMachine } from 'coxswain';
import { stateMachineSuite } from 'coxswain/testkit';
import { expect, test } from 'vitest';

interface Delivery {
  article: string;
  count: number;
  readonly keepMs?: number;
}
type Row = readonly [article: string, count: number, endMs?: number | undefined];

/** How many there are of each article; some are thrown away after a while. */
class Stock implements StateMachine<Delivery, number | string, string, number> {
  rows: Map<string, Row> = new Map();

  apply({ article, count, keepMs }: Delivery, { timeMs }: ApplyContext): number | string {
    if (!Number.isFinite(count)) return 'count is a number';
    const [, before, endMs] = this.rows.get(article) ?? [article, 0];
    const total = before + count;
    this.rows.set(article, [article, total, keepMs === undefined ? endMs : timeMs + keepMs]);
    return total;
  }

  applyBatch(entries: readonly Committed<Delivery>[]): readonly (number | string)[] {
    return entries.map(({ command, context }) => this.apply(command, context));
  }

  query(article: string): number {
    return this.rows.get(article)?.[1] ?? 0;
  }

  /** An empty one has no bytes. */
  snapshot(): Uint8Array | Iterable<Uint8Array> {
    return Buffer.from([...this.rows.values()].map((row) => `${JSON.stringify(row)}\n`).join(''));
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    this.rows = this.read(await text(chunks));
  }

  protected read(lines: string): Map<string, Row> {
    const rows = lines.split('\n').filter((line) => line !== '');
    return new Map(rows.map((line) => JSON.parse(line) as Row).map((row) => [row[0], row]));
  }

  digest(): string {
    return String(this.snapshot());
  }

  nextDeadlineMs(): number | undefined {
    const ends = [...this.rows.values()].flatMap(([, , endMs]) => endMs ?? []);
    return ends.length === 0 ? undefined : Math.min(...ends);
  }

  tick({ timeMs }: ApplyContext): void {
    for (const [article, , endMs = Number.POSITIVE_INFINITY] of this.rows.values()) {
      if (endMs <= timeMs) this.rows.delete(article);
    }
  }
}

const articles = ['oar', 'käse', 'rope'];
const samples = {
  commands: Array.from({ length: 12 }, (_, at) => ({
    article: articles[at % 3] ?? '',
    count: at + 1,
    ...(at % 4 === 0 && { keepMs: 500 * at }),
  })),
  queries: articles,
  refused: [{ article: 'oar', count: Number.NaN }],
};

async function complaintsOf(machine: new () => Stock): Promise<string> {
  const runs = stateMachineSuite(() => new machine(), samples).map(({ run }) => run());
  const results = await Promise.allSettled(runs);
  return results.map((each) => (each.status === 'rejected' ? String(each.reason) : '')).join('\n');
}

test('a machine with nothing wrong passes', async () => {
  expect((await complaintsOf(Stock)).trim()).toBe('');
});

class ReadsClock extends Stock {
  override apply(delivery: Delivery, context: ApplyContext) {
    return super.apply(delivery, { ...context, timeMs: Date.now() });
  }
}

class DrawsNumbers extends Stock {
  override apply(delivery: Delivery, context: ApplyContext) {
    return super.apply({ ...delivery, count: Math.random() }, context);
  }
}

class ChangesCommands extends Stock {
  override apply(delivery: Delivery, context: ApplyContext) {
    const result = super.apply(delivery, context);
    delivery.count = 0;
    return result;
  }
}

class AnswersOnceABatch extends Stock {
  override applyBatch(entries: readonly Committed<Delivery>[]) {
    return super.applyBatch(entries).slice(-1);
  }
}

class LosesEndsInBatches extends Stock {
  override applyBatch(entries: readonly Committed<Delivery>[]) {
    return entries.map(({ command: { article, count }, context }) =>
      this.apply({ article, count }, context),
    );
  }
}

class ForgetsWhatWasAsked extends Stock {
  override query(article: string) {
    const count = super.query(article);
    this.rows.delete(article);
    return count;
  }
}

class ThrowsWhatIsWrong extends Stock {
  override apply(delivery: Delivery, context: ApplyContext) {
    const result = super.apply(delivery, context);
    if (typeof result === 'string') throw new TypeError(result);
    return result;
  }
}

class ForgetsWhenRefusing extends Stock {
  override apply(delivery: Delivery, context: ApplyContext) {
    const result = super.apply(delivery, context);
    if (typeof result === 'string') this.rows.delete(delivery.article);
    return result;
  }
}

class RestoresHalf extends Stock {
  override async restore(chunks: AsyncIterable<Uint8Array>) {
    await super.restore(chunks);
    for (const [article, count] of this.rows.values()) this.rows.set(article, [article, count]);
  }
}

class DecodesEachPiece extends Stock {
  override async restore(chunks: AsyncIterable<Uint8Array>) {
    let lines = '';
    for await (const chunk of chunks) lines += new TextDecoder().decode(chunk);
    this.rows = this.read(lines);
  }
}

class NeedsAPiece extends Stock {
  override async restore(chunks: AsyncIterable<Uint8Array>) {
    const first = await chunks[Symbol.asyncIterator]().next();
    this.rows = this.read(Buffer.from(first.value).toString());
  }
}

class ClearsPieces extends Stock {
  override async restore(chunks: AsyncIterable<Uint8Array>) {
    const pieces: Uint8Array[] = [];
    for await (const chunk of chunks) pieces.push(chunk);
    this.rows = this.read(Buffer.concat(pieces).toString());
    for (const piece of pieces) piece.fill(0);
  }
}

class AddsWhatIsRestored extends Stock {
  override async restore(chunks: AsyncIterable<Uint8Array>) {
    this.rows = new Map([...this.rows, ...this.read(await text(chunks))]);
  }
}

class SnapshotsLate extends Stock {
  override *snapshot() {
    for (const row of this.rows.values()) yield Buffer.from(`${JSON.stringify(row)}\n`);
  }
  override digest() {
    return Buffer.concat([...this.snapshot()]).toString();
  }
}

class DigestsNames extends Stock {
  override digest() {
    return [...this.rows.keys()].join();
  }
}

class DigestsItself extends Stock {
  readonly #madeMs: number[] = [];
  override digest() {
    if (this.#madeMs.length === 0) this.#madeMs.push(Date.now());
    return `${super.digest()}${this.#madeMs}`;
  }
}

class NeverTicks extends Stock {
  override tick() {
    // Nothing falls due.
  }
}

class CountsDown extends Stock {
  override nextDeadlineMs() {
    return this.rows.size === 0 ? undefined : Date.now() + 1000;
  }
}

/** Compares its rows with those at the last snapshot. A row without a count was deleted. */
class IncrementalStock extends Stock {
  protected saved = new Map<string, Row>();

  override snapshot() {
    this.saved = new Map(this.rows);
    return super.snapshot();
  }

  override digest() {
    return String(super.snapshot());
  }

  changesSince(): Uint8Array {
    const changed = [...this.rows.values()].filter((row) => this.saved.get(row[0]) !== row);
    const deleted = [...this.saved.keys()].filter((article) => !this.rows.has(article));
    this.saved = new Map(this.rows);
    return Buffer.from(JSON.stringify({ changed, deleted }));
  }

  async restoreChanges(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const { changed, deleted } = JSON.parse(await text(chunks));
    for (const article of deleted) this.rows.delete(article);
    for (const [article, count, endMs] of changed) {
      this.rows.set(article, [article, count, endMs ?? undefined]);
    }
  }
}

test('a machine with correct incremental snapshots passes', async () => {
  expect((await complaintsOf(IncrementalStock)).trim()).toBe('');
});

class OmitsDeletions extends IncrementalStock {
  override changesSince() {
    for (const article of this.saved.keys())
      if (!this.rows.has(article)) this.saved.delete(article);
    return super.changesSince();
  }
}

class ReadsChangesLate extends IncrementalStock {
  override *changesSince() {
    yield super.changesSince();
  }
}

class CannotRestoreChanges extends Stock {
  changesSince = () => undefined;
}

test.each([
  [OmitsDeletions, 'parts at index 13: the state differs'],
  [ReadsChangesLate, 'restored from 2 parts at index 1: the state differs'],
  [CannotRestoreChanges, 'needs both changesSince and restoreChanges'],
  [ReadsClock, 'two machines at index 1: nextDeadlineMs differs'],
  [DrawsNumbers, 'two machines give different results at index 1'],
  [ChangesCommands, 'the machine has changed the command it was given at 1'],
  [AnswersOnceABatch, 'applyBatch gives other results than apply, 2 at once'],
  [LosesEndsInBatches, 'applyBatch, 1 at once: nextDeadlineMs differs'],
  [ForgetsWhatWasAsked, 'queried twice at index 1: the state differs'],
  [ThrowsWhatIsWrong, 'apply threw at index 1: count is a number'],
  [ForgetsWhenRefusing, 'after refused command 0: the state differs'],
  [RestoresHalf, 'restored at index 1: nextDeadlineMs differs'],
  [DecodesEachPiece, 'restored from chunks of 1 bytes: the state differs'],
  [NeedsAPiece, 'restore threw at index 0'],
  [ClearsPieces, 'the machine has changed a chunk from which it was restored'],
  [AddsWhatIsRestored, 'restored while in use: the state differs'],
  [SnapshotsLate, 'snapshot that was read late, at index 0: the state differs'],
  [DigestsNames, 'one digest at index 3 and 4: the state differs'],
  [DigestsItself, 'two machines at index 1: the digest differs'],
  [NeverTicks, 'after a tick, nextDeadlineMs still returns the deadline that has passed'],
  [CountsDown, 'two machines at index 1: nextDeadlineMs differs'],
])('it finds a machine that is $name', async (machine, complaint) => {
  expect(await complaintsOf(machine)).toContain(complaint);
});

// The process of a row: it measures what it is told to, answers, and ends when nobody asks any
// more.
import { measureConflicts } from './conflicts-row.ts';
import { measureEdits } from './edits-row.ts';
import { measureKeyState } from './key-state-row.ts';
import { measureLayout } from './layout-row.ts';
import { measureLoad } from './load-row.ts';
import { measureFieldVersions, measureMirrorRestart } from './mirror-row.ts';
import { measureMonitor } from './monitor-row.ts';
import { measureReconcile, measureSketchTax } from './reconcile-row.ts';
import { measureRegistry } from './registry-row.ts';
import type { RowReply, RowSpec } from './row-types.ts';
import { measureStore } from './store-row.ts';
import { measureSync } from './sync-row.ts';

process.on('message', (spec: RowSpec) => {
  measure(spec).then(
    (result) => reply({ result }),
    (cause: unknown) =>
      reply({ error: cause instanceof Error ? (cause.stack ?? cause.message) : String(cause) }),
  );
});

async function measure(spec: RowSpec): Promise<object> {
  switch (spec.kind) {
    case 'registry':
      return measureRegistry(spec);
    case 'closed':
    case 'open':
      return measureLoad(spec);
    case 'fieldVersions':
      return measureFieldVersions(spec);
    case 'mirrorRestart':
      return measureMirrorRestart(spec);
    case 'conflicts':
      return measureConflicts(spec);
    case 'edits':
      return measureEdits(spec);
    case 'key-state':
      return measureKeyState(spec);
    case 'layout':
      return measureLayout(spec);
    case 'monitor':
      return measureMonitor(spec);
    case 'reconcile':
      return measureReconcile(spec);
    case 'sketch-tax':
      return measureSketchTax(spec);
    case 'store':
      return measureStore(spec);
    case 'sync':
      return measureSync(spec);
  }
}

function reply(message: RowReply): void {
  process.send?.(message);
}

// One process of a soak test: a member, a process on the shared folder, or a worker.
import { openCluster } from 'coxswain/cluster';
import { answerParent, fail, logger } from '../processes/answer-parent.ts';
import { openJournal } from './journal.ts';
import { ledgerOf } from './ledger.ts';
import { Load } from './load.ts';
import { ProcessMeter, SAMPLE_PERIOD_MS } from './measure.ts';
import type { ProcessHealth, ProcessSettings, ProcessStatus, Request } from './messages.ts';
import { Observer, readState } from './observer.ts';
import { recorderOf } from './recorder.ts';

const settings: ProcessSettings = JSON.parse(process.argv[2] as string);
const journal = openJournal(settings.journals, settings.name);
const meter = settings.isLongLived ? new ProcessMeter() : undefined;

const cluster = await openCluster({
  ...settings.options,
  machines: { recorder: recorderOf(settings.version), ledger: ledgerOf(settings.version) },
  logger,
});
cluster.closed.catch(fail);
const load = new Load(settings, cluster, journal);
const observer = new Observer(cluster, journal);

process.on('warning', ({ message, name }) => {
  if (name === 'MaxListenersExceededWarning') journal({ type: 'failure', message });
});

async function sample(own: ProcessMeter): Promise<void> {
  const status = cluster.node?.status();
  const data = status && { sessions: status.sessions, snapshotBytes: status.snapshot?.bytes ?? 0 };
  // A process that takes over a shared folder grows by a member, which is no leak.
  const of = settings.options.shared && status ? `${settings.name} as holder` : settings.name;
  journal({ type: 'sample', of, measures: { ...(await own.measure()), ...data } });
}

async function readStatus(): Promise<ProcessStatus> {
  const pending = await cluster.machines.recorder.pending();
  return { role: cluster.node?.status().role, pending };
}

function readHealth(): ProcessHealth {
  if (cluster.node === undefined) throw new Error('this process runs no member');
  const { counters, health } = cluster.node.metrics();
  const damages = counters.storeDamages ?? 0;
  return { reasons: health.reasons, voters: health.cluster.voters, damages };
}

async function answer(request: Request): Promise<unknown> {
  switch (request.type) {
    case 'observe':
      return observer.start();
    case 'start-load':
      if (meter) setInterval(() => sample(meter), SAMPLE_PERIOD_MS);
      return load.start();
    case 'stop-load':
      return load.stop();
    case 'status':
      return readStatus();
    case 'health':
      return readHealth();
    case 'newest-index':
      return cluster.machines.recorder.newestIndex();
    case 'ledger-version':
      return cluster.machines.ledger.version();
    case 'write':
      return load.write();
    case 'hold-lock':
      return load.holdLock();
    case 'use-lock':
      return load.useLock();
    case 'transfer':
      return cluster.node?.transferLeadership(request.to);
    case 'record-state':
      return observer.recordState();
    case 'record-restored': {
      await cluster.keys('restored').set('writable', true);
      const state = await readState(cluster, 'linearizable');
      return journal({ type: 'restored', point: request.point, ...state });
    }
  }
}

answerParent(answer, () => cluster.close(() => load.stop()));

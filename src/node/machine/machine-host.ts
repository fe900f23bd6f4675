// The host's state machine with everything around it: its snapshots, and the applier that feeds it
// entries and queries.
import { CoxswainError } from '../../errors.ts';
import { originOf } from '../../formats/index.ts';
import type { RaftState } from '../../raft/index.ts';
import type { EventQueue } from '../event-queue.ts';
import type { LogWindow } from '../log/log-window.ts';
import type { Meter } from '../metrics/meter.ts';
import type { CheckedOptions } from '../options/options.ts';
import type { Roster } from '../peers/roster.ts';
import type { LocalResults } from '../requests/local-results.ts';
import type { Proposals } from '../requests/proposals.ts';
import type { Startup } from '../startup/startup.ts';
import type { MachineUpkeep } from '../upkeep/machine-upkeep.ts';
import type { AppliedPoint } from './applied-point.ts';
import { Applier } from './applier.ts';
import { MachineState } from './machine-state.ts';
import type { OutcomeLog } from './outcome-log.ts';
import type { SessionApplier } from './session-applier.ts';
import { Snapshotter } from './snapshotter.ts';

export interface MachineHostParts<C, R, Q, A> {
  readonly options: Pick<
    CheckedOptions<C, R, Q, A>,
    'clock' | 'codec' | 'limits' | 'logger' | 'minFreeBytes' | 'stateMachine' | 'storage'
  >;
  readonly startup: Pick<Startup, 'identity' | 'keptUpTo' | 'lastApplied' | 'snapshot'>;
  readonly state: RaftState;
  readonly window: LogWindow;
  readonly point: AppliedPoint;
  readonly sessions: SessionApplier<C, R>;
  readonly outcomes: OutcomeLog | undefined;
  readonly proposals: Proposals;
  readonly localResults: LocalResults;
  readonly upkeep: MachineUpkeep;
  readonly roster: Roster;
  readonly meter: Meter;
  readonly queue: EventQueue;
  /** Stops this member. */
  readonly failed: (cause: unknown) => void;
}

export class MachineHost<C, R, Q, A> {
  readonly applier: Applier<C, R, Q, A>;
  readonly snapshotter: Snapshotter;
  readonly #options: MachineHostParts<C, R, Q, A>['options'];

  constructor(parts: MachineHostParts<C, R, Q, A>) {
    const { options, sessions, startup } = parts;
    const { clock, codec, limits, stateMachine: machine, storage } = options;
    this.#options = options;
    this.applier = new Applier({
      machine,
      codec: codec.command,
      window: parts.window,
      store: storage.log,
      clock,
      limits,
      sessions,
      outcomes: parts.outcomes,
      point: parts.point,
      state: parts.state,
      proposals: parts.proposals,
      localResults: parts.localResults,
      upkeep: parts.upkeep,
      meter: parts.meter,
      queue: parts.queue,
      failed: parts.failed,
    });
    this.applier.keep(startup.keptUpTo);
    machine.progress?.reset(startup.lastApplied);
    this.snapshotter = new Snapshotter({
      store: storage.snapshots,
      clock,
      logger: options.logger,
      machine: new MachineState({ machine, applier: this.applier, sessions }),
      disk: options,
      freeBytes: () => storage.log.health?.().freeBytes,
      canBeShallow: machine.syncApplied !== undefined,
      guard: machine.guard,
      origin: originOf(startup.identity),
      latest: startup.snapshot,
      queue: parts.queue,
      roster: parts.roster,
      meter: parts.meter,
      upkeep: parts.upkeep,
      failed: parts.failed,
    });
  }

  /** Tells the state machine that a member runs it from now on. Throws ERR_STATE_MACHINE. */
  start(): void {
    try {
      this.#options.stateMachine.memberStarted?.({ logger: this.#options.logger });
    } catch (cause) {
      const message = `the state machine threw when its member started: ${String(cause)}`;
      throw new CoxswainError('ERR_STATE_MACHINE', message, { cause, outcome: 'unknown' });
    }
  }

  /** Starts nothing more; resolves when what the state machine has begun is over. */
  async stop(): Promise<void> {
    await Promise.all([this.applier.stop(), this.snapshotter.stop()]);
  }

  /** Tells the state machine that nothing more is going to be applied. */
  end(fault: CoxswainError | undefined): void {
    const { logger, stateMachine } = this.#options;
    try {
      stateMachine.memberEnded?.(fault);
    } catch (err) {
      logger.error({ err }, 'the state machine threw when its member ended');
    }
  }
}

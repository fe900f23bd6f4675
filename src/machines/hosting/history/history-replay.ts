// Replays a backup and the entries after it for one transactional machine, without the user's code.
// It takes the decisions of `ClusterMachine` and `DefinedPart` about which entries have an effect.
import type {
  ApplyContext,
  LogEntry,
  SnapshotStore,
  StoredSnapshot,
} from '../../../contracts/index.ts';
import { decodeBody, decodeContent, msgpack, readTable } from '../../../formats/index.ts';
import { KV_SINCE } from '../../../kv/internal.ts';
import { AppliedPoint, appliedAt, EntryContext, SessionApplier } from '../../../node/index.ts';
import {
  inputOfCall,
  kindOfCall,
  RecordedMachine,
  type SnapshotLoader,
  type StepObserver,
} from '../../index.ts';
import { isFromLeader } from '../core/change-entries.ts';
import {
  areVersions,
  type ClusterCommand,
  isCustomCall,
  isNextStart,
  isRemoval,
  isStageCommand,
  type MachineVersions,
  type StageCommand,
  type VersionOutline,
} from '../core/commands.ts';
import { readSnapshot } from '../state/cluster-snapshot.ts';

interface ReplayedStage {
  readonly index: number;
  readonly version: number;
  readonly source: string;
  readonly loader: SnapshotLoader;
  chunks: number;
  isWhole: boolean;
  outline?: VersionOutline | undefined;
}

const NO_RESULT = new Uint8Array(0);

export class HistoryReplay {
  /** The active versions of all machines, by name. */
  readonly versions: Map<string, number> = new Map();
  /** Undefined while the machine is not active, or logs commands. */
  machine: RecordedMachine | undefined;
  readonly point: AppliedPoint;
  readonly #name: string;
  readonly #observer: StepObserver;
  readonly #codec = msgpack<ClusterCommand>();
  readonly #sessions = new SessionApplier<ClusterCommand, void>({
    machine: { apply: (command, context) => this.#apply(command, context) },
    command: this.#codec,
    result: { encode: () => NO_RESULT },
  });
  #stage: ReplayedStage | undefined;

  /** `snapshot` must be a whole one. */
  static async open(
    name: string,
    store: Pick<SnapshotStore, 'read'>,
    snapshot: StoredSnapshot,
    observer: StepObserver,
  ): Promise<HistoryReplay> {
    const replay = new HistoryReplay(name, snapshot, observer);
    const { library, machine: content } = await decodeContent(snapshot.id, store.read(snapshot.id));
    replay.#sessions.replace(readTable(library, snapshot.index));
    let isDefined = false;
    await readSnapshot(content, {
      versions: (versions) => {
        isDefined = versions.some((version) => version[0] === name && version.length === 2);
        replay.#raise(versions);
      },
      keys: () => undefined,
      notes: () => undefined,
      machine: async (each, chunks) => {
        if (each !== name || !isDefined) return;
        const loader = RecordedMachine.loader();
        for await (const chunk of chunks) loader.add(chunk);
        replay.machine = RecordedMachine.from(loader);
      },
    });
    await content.return();
    return replay;
  }

  private constructor(name: string, snapshot: StoredSnapshot, observer: StepObserver) {
    this.#name = name;
    this.#observer = observer;
    this.point = new AppliedPoint(appliedAt(snapshot));
  }

  take(entry: LogEntry): void {
    const { point } = this;
    if (entry.kind === 'version') point.raise(entry, Number.POSITIVE_INFINITY);
    else if (entry.kind !== 'command') this.#sessions.apply(entry, point);
    else this.#apply(decodeBody(this.#codec, entry, false), new EntryContext(entry, point));
    point.pass(entry);
  }

  #apply(command: ClusterCommand, context: ApplyContext): void {
    if (command?.type === 'raise-machines' && areVersions(command.versions)) {
      return this.#raise(command.versions);
    }
    if (isStageCommand(command) && context.machineVersion >= KV_SINCE.transactions) {
      return this.#takeStage(command, context);
    }
    const machine = this.#stage === undefined ? this.machine : undefined;
    if (command?.type === 'changes' && command.machine === this.#name && isFromLeader(command)) {
      machine?.commit(command.set, context, this.#observer);
    } else if (isRemoval(command, context) && command.machine === this.#name) {
      if (machine !== undefined && command.term === context.term) this.machine = undefined;
    } else if (command?.type === 'purge' && context.machineVersion >= KV_SINCE.purge) {
      machine?.purge();
    } else if (isCustomCall(command) && command.machine === this.#name) {
      const { call } = command;
      if (kindOfCall(call) === 'patch') machine?.patch(inputOfCall(call), context, this.#observer);
    }
  }

  #raise(versions: MachineVersions): void {
    for (const [name, version] of versions) {
      if (version <= (this.versions.get(name) ?? 0)) continue;
      this.versions.set(name, version);
      if (name === this.#name) this.#stage = undefined;
    }
  }

  #takeStage(command: StageCommand, entry: ApplyContext): void {
    const { index, timeMs, wallMs = timeMs } = entry;
    const active = this.versions.get(command.machine) ?? 0;
    const stage = this.#stage;
    if (command.machine !== this.#name) {
      // Only the name matters, for the message about an unknown machine.
      this.versions.set(command.machine, active);
    } else if (command.type === 'pause-machine') {
      const { source, version } = command;
      if (stage !== undefined || !isNextStart(command, active, entry)) return;
      const loader = RecordedMachine.loader();
      this.#stage = { index, version, source, loader, chunks: 0, isWhole: false };
    } else if (stage?.index === command.pause && command.type === 'version-chunk') {
      if (command.part !== stage.chunks || stage.isWhole) return;
      stage.loader.add(Uint8Array.from(command.bytes));
      stage.outline ??= command.outline;
      stage.chunks++;
      stage.isWhole = command.isLast;
    } else if (stage?.index === command.pause && command.type === 'resume-machine') {
      this.#stage = undefined;
      if (!command.isActivated || !stage.isWhole) return;
      const earlier = { version: active, machine: this.machine };
      const by = stage.source;
      const title = { index, atMs: wallMs, by, kind: 'migrate', name: 'migrate' } as const;
      this.versions.set(this.#name, stage.version);
      this.machine = RecordedMachine.from(stage.loader);
      this.machine?.takeTables(earlier.machine, stage.outline?.kept ?? []);
      this.machine?.started(title, earlier, this.#observer);
    }
  }
}

// Keeps a state that a snapshot replaces, if callers have got results that only this state has.
//
// A leader answers with the old code, and is cut off. The others apply its last entries with edited
// code, and compact their logs. When it is back, no comparison can tell whether both codes did the
// same, since their snapshot takes the place of its state. So it keeps that state, and says so.
import { messageOf } from '../../../lib/error-helpers.ts';
import { FIRST_PROVENANCE, lastAnswerRedone, type Provenance } from '../../rules/index.ts';
import type { SupervisedMachine } from '../core/supervised-machine.ts';
import type { SupervisionDeps } from '../supervision/dependencies.ts';
import type { PeerCode } from './peer-code.ts';

interface KeptState {
  readonly provenance: Provenance;
  /** The sentence that says where it is. */
  readonly where: string;
}

export class ReplacedStates {
  readonly #deps: SupervisionDeps;
  readonly #peers: PeerCode;
  readonly #kept = new Map<string, KeptState>();

  constructor(deps: SupervisionDeps, peers: PeerCode) {
    this.#deps = deps;
    this.#peers = peers;
  }

  /** A snapshot is about to replace all states. It never rejects. */
  async keep(): Promise<void> {
    for (const supervised of this.#deps.machine.inForce.filter(this.#isAtRisk)) {
      const provenance = supervised.record?.provenance.read() ?? FIRST_PROVENANCE;
      const where = await this.#write(supervised).catch(
        (error) => ` The state that it had could not be kept: ${messageOf(error)}`,
      );
      this.#kept.set(supervised.name, { provenance, where });
    }
  }

  /** The snapshot has replaced them. */
  report(): void {
    const { machine: cluster, notices } = this.#deps;
    for (const [machine, { provenance, where }] of this.#kept) {
      const received = cluster.find(machine)?.record?.provenance.read();
      const index = received === undefined ? 0 : lastAnswerRedone(provenance, received);
      if (index === 0) continue;
      const message =
        `a snapshot has replaced the state of the machine '${machine}', from which this member ` +
        `has given results up to entry ${index}. Another build has applied the last of those ` +
        `entries in the snapshot, so they are lost if that build behaves differently.${where}`;
      notices.tell('warn', `replaced ${machine}`, { machine, index }, message);
    }
    this.#kept.clear();
  }

  readonly #isAtRisk = (supervised: SupervisedMachine): boolean => {
    const { record: { provenance } = {}, version } = supervised;
    if (provenance === undefined || provenance.read().answers.length === 0) return false;
    return provenance.hasAnswersOfOtherCode(version) || this.#peers.runOtherCode(supervised);
  };

  async #write(supervised: SupervisedMachine): Promise<string> {
    const { archive } = this.#deps;
    const captured = archive && (await supervised.capture('copy'));
    if (archive === undefined || captured === undefined) return '';
    const file = await archive.keepLostState(supervised.name, captured.chunks);
    return ` The state that it had is in ${file}`;
  }
}

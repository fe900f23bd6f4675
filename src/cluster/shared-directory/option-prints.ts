// Compares the options of a process with those of the one that runs the member.
//
// A reload is how options change, so a difference is no error: the new ones take effect at the
// takeover. But a process that means another member, or that could never run this one, is refused.
import { CoxswainError } from '../../errors.ts';
import { secretDigest } from '../../http/common/index.ts';
import { invalidArgument } from '../../lib/error-helpers.ts';
import type { MachineVersions } from '../../machines/hosting/core/commands.ts';
import { misspelling, requireMachines } from '../../machines/hosting/core/require-machine.ts';
import { OPTION_ROWS } from '../options/option-table.ts';
import type { ClusterSettings } from '../options/settings.ts';

export interface OptionPrints {
  readonly name: string;
  readonly id: string;
  /** By option. Functions and objects with methods cannot be compared, and are left out. */
  readonly digests: Readonly<Record<string, string>>;
}

export function printOptions(settings: ClusterSettings): OptionPrints {
  const { backups } = settings;
  const rows = OPTION_ROWS.flatMap(([option, { compared }]) =>
    compared ? [[option, compared(settings)]] : [],
  );
  const values = {
    ...Object.fromEntries(rows),
    machines: supportedBy(settings)
      .map(([name, version]) => `${name} ${version}`)
      .sort(),
    ...(backups?.logEveryMs !== undefined && { 'backups.logEveryMs': backups.logEveryMs }),
    // Earlier releases do not know the option, so its default must look absent.
    ...(!settings.healFromPeers && { healFromPeers: false }),
  };
  const digests = Object.entries(values).map(([option, value]) => {
    return [option, secretDigest(JSON.stringify([value]))] as const;
  });
  return { name: settings.name, id: settings.self.id, digests: Object.fromEntries(digests) };
}

/** Returns the options that differ. Throws ERR_WRONG_CLUSTER or ERR_INVALID_OPTION. */
export function compareOptions(given: OptionPrints, held: OptionPrints, pid: number): string[] {
  const where = `the process ${pid} runs this data directory as`;
  if (given.name !== held.name) {
    const message =
      `${where} the cluster '${held.name}', but this one has the name '${given.name}'. ` +
      'Give both the same name, or each its own data directory';
    throw new CoxswainError('ERR_WRONG_CLUSTER', message);
  }
  if (given.id !== held.id) {
    throw invalidArgument(
      `${where} the member '${held.id}', but this one has the id '${given.id}'. ` +
        'The processes that share a data directory are one member: give them the same id',
    );
  }
  return Object.keys(given.digests).filter(
    (option) => option in held.digests && given.digests[option] !== held.digests[option],
  );
}

/** Throws ERR_VERSION_UNSUPPORTED, as the start of a member would. */
export function requireVersions(settings: ClusterSettings, active: MachineVersions): void {
  const supported = supportedBy(settings);
  const isIn = (list: MachineVersions, name: string) => list.some(([each]) => each === name);
  const missing = active.filter(([name, , kind]) => kind === undefined && !isIn(supported, name));
  requireMachines(
    supported,
    active.filter((version) => !missing.includes(version)),
  );
  const forgotten = missing.find(([name]) => !settings.retired.includes(name));
  const added = supported.find(([name]) => !isIn(active, name));
  if (forgotten && added) throw misspelling(forgotten[0], added[0]);
}

/** A machine that is written by hand shows its version only at a takeover, when it is created. */
function supportedBy({ factories, machines }: ClusterSettings): MachineVersions {
  const defined = [...machines].map(([name, { version }]) => [name, version] as const);
  const byHand = [...factories.keys()].map(
    (name) => [name, Number.POSITIVE_INFINITY, { hasDigest: false }] as const,
  );
  return [...defined, ...byHand];
}

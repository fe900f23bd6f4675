// Configurations: who is a member, and whether it votes. A configuration is active from the
// moment its entry is appended (thesis §4.1).
//
// The first entry of every log is the first configuration, at index 1 in term 1. All first members
// write the same bytes when they are created, so the log needs no special beginning.
import type { MemberId } from './member-id.ts';
import type { Voters } from './quorum.ts';

/**
 * A learner that becomes a voter as soon as it has caught up, in place of the voter `replaces` if
 * that is defined. It is marked in the configuration itself, so whoever leads by then promotes it,
 * even if the call that asked for it has ended.
 */
export interface Joining {
  readonly id: MemberId;
  readonly replaces: MemberId | undefined;
}

/** The active members. */
export interface Configuration extends Voters {
  /**
   * Members that receive the log and have no vote. While a joint configuration is active, a learner
   * that it demotes still votes.
   */
  readonly learners: readonly MemberId[];
  /** The learners that become voters when they have caught up (promotion.ts). */
  readonly joining: readonly Joining[];
  /**
   * Which store each member runs on (recognition.ts). Known for every voter except the cluster's
   * first members, and for these from the first change on.
   */
  readonly incarnations: ReadonlyMap<MemberId, number>;
}

/** A configuration and its version, which is the index of its entry. */
export interface ConfigurationAt {
  readonly index: number;
  readonly config: Configuration;
}

/** Creates a configuration. Lists that are left out are empty. */
export function createConfiguration(parts: Partial<Configuration>): Configuration {
  return {
    voters: parts.voters ?? [],
    outgoing: parts.outgoing ?? [],
    learners: parts.learners ?? [],
    joining: parts.joining ?? [],
    incarnations: parts.incarnations ?? new Map<MemberId, number>(),
  };
}

/** What a member knows that was never told any configuration. */
export const NO_CONFIGURATION: ConfigurationAt = { index: 0, config: createConfiguration({}) };

/**
 * Does the change in progress only change addresses? The core does not know addresses, so both
 * configurations look the same to it.
 */
export function isMoveUnderWay({
  configs,
}: {
  readonly configs: readonly ConfigurationAt[];
}): boolean {
  const [committed, next] = configs.map(({ config }) => {
    const { joining, learners, outgoing, voters } = config;
    return JSON.stringify([voters, outgoing, learners, joining]);
  });
  return next !== undefined && next === committed;
}

/** The version of the active configuration: the index of its entry. */
export function versionOf({ configs }: { readonly configs: readonly ConfigurationAt[] }): number {
  return configs.at(-1)?.index ?? 0;
}

export function isVoter(config: Voters, id: MemberId): boolean {
  return config.voters.includes(id) || config.outgoing.includes(id);
}

export function isMember(config: Configuration, id: MemberId): boolean {
  return isVoter(config, id) || config.learners.includes(id);
}

export function isJoint(config: Voters): boolean {
  return config.outgoing.length > 0;
}

/** Every member, once each, in the order of the configuration. */
export function membersOf(config: Configuration): readonly MemberId[] {
  return [...new Set([...config.voters, ...config.outgoing, ...config.learners])];
}

/** Every member except `self`, once each, in the order of the configuration. */
export function otherMembers(config: Configuration, self: MemberId): readonly MemberId[] {
  return membersOf(config).filter((id) => id !== self);
}

/** Every voter except `self`, once each, in the order of the configuration. */
export function otherVoters(config: Voters, self: MemberId): readonly MemberId[] {
  const ids = new Set([...config.voters, ...config.outgoing]);
  ids.delete(self);
  return [...ids];
}

/**
 * The configurations in a log that can still be active: the last one that is known to be committed,
 * and every later one. That of a snapshot replaces all before it.
 */
export function liveConfigurations(
  known: readonly ConfigurationAt[],
  commit: number,
): ConfigurationAt[] {
  let first = known.length - 1;
  while (first > 0 && (known[first]?.index ?? 0) > commit) first--;
  return known.length === 0 ? [NO_CONFIGURATION] : known.slice(first);
}

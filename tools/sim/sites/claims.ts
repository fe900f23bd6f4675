// Judges what sync says, at the moment when it is said: each status and each wait, on every member.
// The guide to sites has the table of what each claim means.
import { createPrng, nextFloat, type Prng } from '../../../src/lib/prng.ts';
import type { SyncPeerStatus } from '../../../src/sync/index.ts';
import type { SiteLog, Version } from '../../../src/versions/index.ts';
import { addVector } from '../../../src/versions/internal.ts';
import {
  type DecidedLoser,
  grantedBy,
  type Holdings,
  includes,
  nameOf,
  type UserChange,
} from './holdings.ts';
import { dotInRuns } from './in-runs.ts';
import { NAMESPACE } from './plan.ts';
import { EXTRAS, SPARE } from './shared-namespaces.ts';
import type { SimMember } from './sim-member.ts';
import type { SimSite } from './sim-site.ts';
import type { World } from './world.ts';

/** How long a wait may take once all sites have the same data. */
const GRACE_MS = 5000;
const STEP_MS = 250;
/** The limit of the manual: below this many revisions, a site may be `syncing` with all data. */
const SHORT_HISTORY = 64;
const OUT_OF_HISTORY = 'excused: a checkpoint has left a very short history';

export class Claims {
  /** The first false claim. */
  broken: string | undefined;
  readonly #world: World;
  /** A clone may take the place of a site. */
  readonly #sites: () => readonly SimSite[];
  /** The waits have their own random numbers. */
  readonly #prng: Prng;
  readonly #entries = new WeakSet<object>();
  #changes: UserChange[] = [];
  /** For each key, the writes that some site has deleted. */
  readonly #deleted = new Map<string, Record<string, number>>();
  /** By site, peer and namespace: what the peer had before the two first shared that namespace. */
  readonly #unshared = new Map<string, readonly UserChange[]>();
  readonly #everShared = new Set<string>();
  /** The last claim that was judged for each member and peer, with the state that it met. */
  readonly #judged = new WeakMap<SimMember, Map<string, string>>();

  constructor(world: World, sites: () => readonly SimSite[]) {
    this.#world = world;
    this.#sites = sites;
    this.#prng = createPrng(world.plan.seed * 104_729 + 3);
  }

  /** Notes the versions of a new entry. `writer` is the site, if one of its users has written. */
  stored(entry: object, versions: readonly Version[], writer: string | undefined): void {
    // A site that starts applies its last entry again.
    if (this.#entries.has(entry)) return;
    this.#entries.add(entry);
    for (const { deleted: isDeletion, key, namespace, stamp } of versions) {
      if (isDeletion) {
        const deleted = this.#deleted.get(nameOf({ key, namespace })) ?? {};
        addVector(deleted, stamp.ctx);
        this.#deleted.set(nameOf({ key, namespace }), deleted);
      }
      if (writer === undefined) continue;
      this.#changes.push({ namespace, key, site: writer, entry, ...stamp, isDeletion });
    }
  }

  /** A new epoch may give new dots to the site's writes after `since`. */
  renamed(log: SiteLog, since: number, entries: readonly object[]): void {
    for (const change of this.#changes) {
      const { dot, entry } = change;
      if (dot.revision > since && entries.includes(entry))
        change.laterDot = dotInRuns({ site: log.site, revision: dot.revision }, log);
    }
  }

  /** Nobody is owed the changes that a device has discarded. */
  discarded(device: string, namespace: string, hub: SimSite): void {
    this.#changes = this.#changes.filter(
      (each) =>
        each.site !== device || each.namespace !== namespace || hub.holdings.hasApplied(each),
    );
  }

  judge(member: SimMember, { isComplete, site, state, unsent }: SyncPeerStatus): void {
    const peer = this.#peerOf(member, site);
    if (peer === undefined) return;
    const judged = this.#judged.get(member) ?? new Map<string, string>();
    const claim = [state, unsent, isComplete, member.applied, peer.entries.length].join();
    if (judged.get(site) === claim) return;
    this.#judged.set(member, judged.set(site, claim));
    this.#world.count('judged: status');
    const shared = this.#sharedBy(member, site);
    // A device also owes what it has written outside its grants.
    const owed = site === this.#world.plan.hub ? member.namespaces : shared;
    const missing = this.#lackingFor(member, peer, this.#appliedBy(member.holdings, owed));
    const own = missing.filter(({ entry }) => member.entries.includes(entry));
    const says = `${member.name} says ${state}, with ${unsent} unsent, but ${site} lacks`;
    if (new Set(own.map(nameOf)).size > (unsent ?? Infinity)) this.#fail(`${says} ${textOf(own)}`);
    const due = [...own, ...missing.filter(({ namespace }) => shared.includes(namespace))];
    if (state === 'current' && due.length > 0) this.#fail(`${says} ${textOf(due)}`);
    if (state === 'current' && shared.includes(NAMESPACE))
      this.#judgeLosers(member, peer, member.holdings.decided, says);
    if (isComplete) this.#judgeCopy(member, peer);
  }

  /** A site may be wiped only if its peer also has the writes that have lost there. */
  #judgeLosers(
    member: SimMember,
    peer: SimSite,
    losers: readonly DecidedLoser[],
    says: string,
  ): void {
    const { hub, objects } = this.#world.plan;
    // An eviction is announced.
    if (member.site === hub || objects?.maxConflicts !== undefined) return;
    const lost = losers.find(
      (each) => each.namespace === NAMESPACE && !peer.holdings.hasLoser(each),
    );
    if (losers.length > 0) this.#world.count('judged: losers');
    if (lost !== undefined) this.#fail(`${says} the loser ${lost.id}`);
  }

  /** The copy of a namespace has all that the peer had before the two sites shared it. */
  #judgeCopy(member: SimMember, peer: SimSite): void {
    const site = this.#sites().find(({ members }) => members.includes(member));
    // A site that only pushes waits for no copy.
    if (site === undefined || peer.restores > 0 || this.#world.plan.calls === 'push') return;
    const offered = member.heard.get(peer.name)?.namespaces;
    const known = this.#sharedBy(member, peer.name).filter((each) => offered?.includes(each));
    const first = known.flatMap(
      (each) => this.#unshared.get(`${site.name} ${peer.name} ${each}`) ?? [],
    );
    const missing = this.#lacking(site.holdings, first);
    if (missing.length === 0 || site.name === this.#world.plan.hub) return;
    this.#fail(
      `${member.name} says that its copy of ${peer.name} is complete, but lacks ${textOf(missing)}`,
    );
  }

  #noteUnshared(): void {
    const { extras, plan } = this.#world;
    for (const site of this.#sites()) {
      for (const peer of this.#sites().filter(({ name }) => site.peers.includes(name))) {
        const own = extras.get(site.name) ?? [];
        const shared =
          peer.name === plan.hub
            ? grantedBy((peer.leader as SimMember).machine.siteLog, site.name, own)
            : own.filter((each) => extras.get(peer.name)?.includes(each));
        for (const namespace of EXTRAS) {
          const name = `${site.name} ${peer.name} ${namespace}`;
          if (shared.includes(namespace)) this.#everShared.add(name);
          if (this.#everShared.has(name)) continue;
          this.#unshared.set(name, this.#appliedBy(peer.holdings, [namespace]));
        }
      }
    }
  }

  /** Judges all members, and now and then lets one of them wait. */
  step(): void {
    if (this.#world.plan.isUnequal) this.#noteUnshared();
    for (const { members } of this.#sites()) for (const member of members) member.look();
    if (nextFloat(this.#prng) >= 0.15) return;
    const site = this.#pick(this.#sites());
    const peer = this.#pick([...site.peers, ...site.peers, undefined]);
    void this.#wait(site, this.#pick(site.members), peer, 20_000);
  }

  /** Once the data is equal, each leader that calls is `current`, and every wait resolves. */
  async judgeRest(): Promise<void> {
    const waits = new Map<string, { site: SimSite; peer: string }>();
    // A site that has been offline may still be waiting for its next attempt.
    for (const { leader } of this.#sites()) leader?.engine.resume();
    await this.#pass(GRACE_MS, () => false);
    for (const site of this.#sites()) {
      for (const status of site.leader?.engine.peers() ?? []) {
        const { deadLetters, held, namespacesOnlyHere, site: peer, state, unsent } = status;
        const isRevoked = site.name === SPARE && state === 'refused';
        // A wait is meant to time out while this site has keys in a namespace that the peer lacks.
        const { extras, plan } = this.#world;
        const isOnlyHere = (each: string) => !plan.hub && !extras.get(peer)?.includes(each);
        const hasGap = namespacesOnlyHere.length > 0 || extras.get(site.name)?.some(isOnlyHere);
        if (hasGap || isRevoked || !site.peers.includes(peer)) continue;
        // A dead letter keeps the sites different.
        if (deadLetters > 0 || held !== 0 || this.#world.plan.extremes) continue;
        if (this.#world.calls(site.name, peer) && (state !== 'current' || unsent)) {
          // A site cannot tell what such revisions were, so each one may count as unsent.
          const pruned = this.#prunedAfter(site, status);
          if (state === 'syncing' && pruned > 0 && (unsent ?? 0) <= pruned)
            this.#world.count(OUT_OF_HISTORY);
          else this.#fail(`${site.name} has all data, but says ${JSON.stringify(status)}`);
        }
        const member = this.#pick(site.members);
        const name = `${member.name}.waitFor('${peer}')`;
        waits.set(name, { site, peer });
        void this.#wait(site, member, peer, 60_000).then((isMet) => isMet && waits.delete(name));
      }
    }
    // A peer that does not poll tells its progress only with its next heartbeat.
    const limitMs = this.#world.plan.calls === 'push' ? 25_000 : GRACE_MS;
    await this.#pass(limitMs, () => waits.size === 0);
    for (const [name, { peer, site }] of waits) {
      const heard = site.members.flatMap((each) =>
        each.heard.has(peer) ? each.engine.peers() : [],
      );
      if (heard.some((status) => status.site === peer && this.#prunedAfter(site, status) > 0))
        this.#world.count(OUT_OF_HISTORY);
      else this.#fail(`${name} did not resolve, with equal data`);
    }
  }

  /** The number of revisions after a peer's checkpoint that a very short history has dropped. */
  #prunedAfter({ log }: SimSite, { sent }: SyncPeerStatus): number {
    return this.#world.plan.keepRevisions < SHORT_HISTORY ? log.floor - sent : 0;
  }

  /** Followers apply their entries meanwhile, as they do in a healthy cluster. */
  async #pass(limitMs: number, isDone: () => boolean): Promise<void> {
    for (let ms = 0; !isDone() && ms < limitMs; ms += STEP_MS) {
      for (const { members } of this.#sites()) for (const member of members) member.catchUp();
      await this.#world.clock.advance(STEP_MS);
    }
  }

  /** Without a peer, it waits for all. Resolves with false if the wait rejects. */
  async #wait(
    site: SimSite,
    member: SimMember,
    only: string | undefined,
    timeoutMs: number,
  ): Promise<boolean> {
    const { engine } = member;
    const awaited = (only ? [only] : site.peers).map((name) => {
      const changes = this.#appliedBy(site.holdings, this.#sharedBy(member, name));
      const peer = this.#peerOf(member, name);
      return { name, changes, peer, history: peer?.history };
    });
    const losers = [...site.holdings.decided];
    const call = `${member.name}.${only ? `waitFor('${only}')` : 'waitForAll()'}`;
    this.#world.note(site.name, `calls ${call}`);
    try {
      await (only ? engine.waitFor(only, {}, { timeoutMs }) : engine.waitForAll({}, { timeoutMs }));
    } catch {
      return false;
    }
    for (const { changes, history, name, peer } of awaited) {
      if (peer === undefined || history !== this.#peerOf(member, name)?.history) continue;
      this.#world.count('judged: wait');
      const shared = this.#sharedBy(member, name);
      const due = changes.filter(({ namespace }) => shared.includes(namespace));
      const missing = this.#lackingFor(member, peer, due);
      if (missing.length > 0) this.#fail(`${call} resolved, but ${name} lacks ${textOf(missing)}`);
      if (shared.includes(NAMESPACE))
        this.#judgeLosers(member, peer, losers, `${call} resolved, but ${name} lacks`);
    }
    return true;
  }

  /** Undefined if the member is excused, because it cannot know of the peer's last restore. */
  #peerOf(member: SimMember, name: string): SimSite | undefined {
    const peer = this.#sites().find((each) => each.name === name);
    if (member.isDown || peer === undefined || (this.#world.sites.get(name) ?? peer) !== peer)
      return;
    const isKnown = peer.restores === 0 || member.heard.get(name)?.history === peer.history;
    if (!isKnown) this.#world.count('excused: a restore that is not known yet');
    return isKnown ? peer : undefined;
  }

  /**
   * A grant counts once the hub has applied it, and a peer's `replicate` once it has been heard.
   */
  #sharedBy(member: SimMember, peer: string): readonly string[] {
    const { hub } = this.#world.plan;
    const heard = member.heard.get(peer);
    if (member.site === hub)
      return grantedBy(member.machine.siteLog, peer, heard?.namespaces ?? []);
    if (peer !== hub) return member.namespaces.filter((each) => heard?.namespaces.includes(each));
    const leader = this.#sites().find(({ name }) => name === hub)?.leader as SimMember;
    return grantedBy(leader.machine.siteLog, member.site, member.namespaces);
  }

  #appliedBy(holdings: Holdings, namespaces: readonly string[]): readonly UserChange[] {
    return this.#changes.filter(
      (each) => namespaces.includes(each.namespace) && holdings.hasApplied(each),
    );
  }

  /** A restored peer that has not written yet looks like a member that lags behind its own site. */
  #lackingFor(
    member: SimMember,
    peer: SimSite,
    changes: readonly UserChange[],
  ): readonly UserChange[] {
    const { siteLog } = (peer.leader as SimMember).machine;
    // A device that may only read returns nothing that its hub has lost, and owes only its own.
    const mayBeSent = ({ entry, namespace }: UserChange) =>
      peer.name !== this.#world.plan.hub ||
      member.entries.includes(entry) ||
      (grantedBy(siteLog, member.site, [namespace], 'write').length > 0 &&
        member.heard.get(peer.name)?.readOnly.includes(namespace) === false);
    const missing = this.#lacking(peer.holdings, changes).filter(mayBeSent);
    if (!member.heard.get(peer.name)?.mayLag) return missing;
    // A change from elsewhere that the peer once had may have come through that peer.
    const wasLost = (change: UserChange) =>
      peer.formerHoldings.some((each) => this.#lacking(each, [change]).length === 0);
    const due = missing.filter((change) => change.site === member.site || !wasLost(change));
    if (due.length < missing.length) this.#world.count('excused: a restore without a write yet');
    return due;
  }

  /** A site has a change that it has applied or held, or that a deletion has made void. */
  #lacking(holdings: Holdings, changes: readonly UserChange[]): readonly UserChange[] {
    return changes.filter((change) => {
      if (holdings.hasApplied(change) || holdings.holdsDeadLetterOf(change)) return false;
      const isVoid = includes(this.#deleted.get(nameOf(change)) ?? {}, change);
      return !isVoid || holdings.showsValueBefore(change);
    });
  }

  #fail(what: string): void {
    this.#world.note('', `FALSE: ${what}`);
    this.broken ??= `false claim: ${what}`;
  }

  #pick<T>(items: readonly T[]): T {
    return items[Math.floor(nextFloat(this.#prng) * items.length)] as T;
  }
}

function textOf(changes: readonly UserChange[]): string {
  const describe = ({ dot, isDeletion, site, ...name }: UserChange) =>
    `${isDeletion ? 'the deletion of ' : ''}${nameOf(name)} (${site}:${dot.revision})`;
  return [...new Set(changes.map(describe))].slice(0, 3).join(', ');
}

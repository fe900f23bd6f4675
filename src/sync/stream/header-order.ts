// Compares two things that a peer has said about itself. Questions and answers travel on several
// connections, and overtake each other. Within one run, a site never loses what it had.
import type { SiteLog } from '../../versions/index.ts';
import type { SiteHeader } from './messages.ts';
import { recognise } from './recognise.ts';

/** True if `heard` tells nothing, because the peer has said `known` later. */
export function isOvertaken(heard: SiteHeader, known: SiteHeader | undefined): boolean {
  return heard.marks === undefined && known !== undefined && isLater(known, heard);
}

/**
 * The standing of a question, with what the peer has learned while the question waited.
 * Otherwise each write of the peer would be news to it, and be sent back.
 */
export function withLaterKnowledge(
  log: SiteLog,
  asked: SiteHeader,
  latest: SiteHeader | undefined,
): SiteHeader {
  if (latest === undefined || !isLater(latest, asked)) return asked;
  // The peer's knowledge of a history that this site has lost says nothing about the present one.
  return recognise(log, latest).type === 'recognised' ? { ...asked, known: latest.known } : asked;
}

function isLater(one: SiteHeader, other: SiteHeader): boolean {
  return one.run !== undefined && one.run === other.run && one.revision > other.revision;
}

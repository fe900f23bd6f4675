// The names and addresses of members of other sites, for TransportCarrier: `a@10.1.0.1:7100` at the
// site `eu` is the member `eu/a`, which the transport finds at `10.1.0.1:7100`.

import type { Member, MemberId } from '../contracts/index.ts';
import { checkMember, invalidOption } from '../host/index.ts';
import { checkSite, isSite } from './site-name.ts';

const ADDRESS = /^(?<name>[^\s@/]{1,60})@(?<place>\S+)$/;
const ACCEPTED =
  "the name of a member and its address for the transport, such as 'a@10.1.0.1:7100'; the name " +
  "has 1 to 60 characters without '@', '/' and white space";

/** Throws ERR_INVALID_OPTION. */
export function parseMember(site: string, address: string): Member {
  checkSite('site', site);
  const { name, place = '' } = partsOf(address);
  const member = { id: `${site}/${name}`, address: place };
  checkMember('address', member);
  return member;
}

/** Throws ERR_INVALID_OPTION unless this has the form of a member's address. */
export function checkMemberAddress(address: string): void {
  partsOf(address);
}

/** Returns undefined if the ID does not have the form `site/name`. */
export function siteOfMember(id: MemberId): string | undefined {
  const site = id.slice(0, Math.max(0, id.lastIndexOf('/')));
  return isSite(site) ? site : undefined;
}

function partsOf(address: string): Readonly<Record<string, string | undefined>> {
  const parts = typeof address === 'string' ? ADDRESS.exec(address)?.groups : undefined;
  if (parts === undefined) throw invalidOption('address', address, ACCEPTED);
  return parts;
}

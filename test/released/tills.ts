// The options of the hub and the devices that make-tills.ts writes.
import { join } from 'node:path';

export const TILLS = ['offline', 'restored', 'stolen'];

/** `addresses` has one for HTTP, one for the hub, and one for each till. */
export function tillOptions(root, [http, ...addresses]) {
  const at = (site) => ({
    site,
    data: join(root, site),
    members: `a=${addresses[TILLS.indexOf(site) + 1]}`,
  });
  return {
    office: { ...at('office'), http, devices: true, token: 'the-token-of-the-head-office' },
    till: (site, peerSecret) => ({
      ...at(site),
      peers: `office=http://${http}`,
      peerSecret,
      replicate: ['prices', 'orders'],
    }),
  };
}

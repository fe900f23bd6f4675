// Bugs in what a hub accepts from its devices, and in what it passes on to them.
import { fromRows, type Mutant } from '../mutant.ts';

const ADMIT = 'src/sync/hub/admit.ts';

export const DEVICES: readonly Mutant[] = fromRows('docs/guide/devices.md', [
  [
    'device-reads-beyond-its-grants',
    'a device gets every namespace that it asks for',
    ADMIT,
    " && isGranted(grants, 'read', each)",
    '',
  ],
  [
    'device-writes-what-it-may-only-read',
    'a hub applies the changes that a device has made to a read-only namespace',
    ADMIT,
    'batch.versions.filter(({ namespace }) => writable.has(namespace))',
    'batch.versions',
  ],
  [
    'refused-write-stays-on-the-device',
    'a hub drops a write, but orders no scan that would undo it',
    ADMIT,
    'await refuseChanges(site, device, batch, access.readOnly);',
    '',
  ],
  [
    'device-vouches-for-others',
    "a hub believes what a device claims to know of other sites' writes",
    ADMIT,
    'isOwn && id in heads ? revision : 0',
    'revision',
  ],
  [
    'device-is-believed-to-have-undone-writes',
    'a hub withholds a write from the device that has made and undone it',
    'src/sync/protocol/batches/log-tail.ts',
    'header.access ? {} : ',
    '',
  ],
  [
    'batch-omits-the-lines-of-third-sites',
    'a device confuses the two histories of another device',
    'src/sync/protocol/lineage/sent-lines.ts',
    'others.length > 0 &&',
    'false &&',
  ],
]);

export {
  type OpenedVersionStore,
  openVersionStore,
  VersionStore,
  type VersionStoreOptions,
} from './version-store.ts';

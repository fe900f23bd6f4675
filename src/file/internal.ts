// What the offline tools need beyond the public classes.
export { type SalvagedLog, type SoundPiece, salvageLog } from './salvage-log.ts';

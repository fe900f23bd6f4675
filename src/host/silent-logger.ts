// A logger for a part whose messages another part reports. It is never a default.
import type { Logger } from '../contracts/index.ts';

const say = () => undefined;

export const silentLogger: Logger = { debug: say, info: say, warn: say, error: say };

// The generated token, for tests that make their own requests to a member without tokens.
import { homedir } from 'node:os';
import { ensureGenerated } from '../../../src/host/index.ts';

export const OWN_TOKEN = ensureGenerated('token');
export const SIGNED = { authorization: `Bearer ${OWN_TOKEN}` };

export const fetchSigned = (url, { headers, ...init } = {}) =>
  fetch(url, { ...init, headers: { ...SIGNED, ...headers } });

/** For a child process with an environment of its own, which must find the same token. */
export const OWN_HOME = { HOME: homedir() };

/** A script that signs a browser in to the inspector. */
export const SIGN_IN = `sessionStorage.setItem('coxswain-inspector-token', '${OWN_TOKEN}')`;

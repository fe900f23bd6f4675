// The version in package.json, which bundlers do not carry along. A test keeps the two equal.
export const OWN_VERSION: string = '0.9.0';

// The library's errors name its options. For somebody who has typed a command, this puts the flags
// in their place. It changes only what is shown, and leaves a message that it does not recognise.
import type { Flags } from './command.ts';

/** The option that begins a message, perhaps after the name of its call or its group. */
const SUBJECT = /^(?:(?<group>\w+)(?:: |\.))?(?<name>\w+)(?= is )/;
const MENTION = /\b(?:the option |(?<=\b(?:set|add|file in|goes in|ids in|entry of) ))(\w+)\b/g;
const QUOTED = /(?<=with )'(\w+)(?:: true)?'/g;

/** `others` has the options whose flags or variables have another name. */
export function withFlagNames(
  message: string,
  flags: Flags,
  others: Readonly<Record<string, string>> = {},
): string {
  const flagOf = (name: string): string | undefined => {
    const flag = name.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);
    if (Object.hasOwn(others, name)) return others[name];
    return Object.hasOwn(flags, flag) ? `--${flag}` : undefined;
  };
  const replace = (whole: string, name: string) => flagOf(name) ?? whole;
  return message
    .replace(SUBJECT, (whole, group: string | undefined, name: string) => {
      return flagOf(`${group?.replace(/s$/, '')}-${name}`) ?? replace(whole, name);
    })
    .replace(MENTION, replace)
    .replace(QUOTED, replace);
}

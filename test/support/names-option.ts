// Matches the error about an option: its value is refused, or there is no such option.

/** `name` may follow a call, as in `close: transfer`. */
export function namesOption(name: string): RegExp {
  const [, call = '', option] = /^(.*: )?(.*)$/.exec(name.replace(/[.[\]()]/g, '\\$&')) ?? [];
  return new RegExp(`(^|: )${call}(${option} is |there is no option '${option}'; accepted: )`);
}

// A defined machine whose stored state a test can change outside of any command.

/** Give `machine` to one member. `state` returns the state that this member is running. */
export function damageable(definition) {
  const instances = [];
  const create = () => instances[instances.push(definition.create()) - 1];
  return {
    machine: { ...definition, create },
    state: () => instances.findLast(({ runner }) => runner !== undefined).state,
  };
}

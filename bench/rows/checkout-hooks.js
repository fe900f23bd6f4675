// Module hooks that resolve `coxswain` and its entry points as the checkout in `data` would.
let parentURL;

export function initialize(data) {
  parentURL = data;
}

export function resolve(specifier, context, next) {
  const isOwn = specifier === 'coxswain' || specifier.startsWith('coxswain/');
  return next(specifier, isOwn ? { ...context, parentURL } : context);
}

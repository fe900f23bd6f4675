// Is loaded before attw. For each import that attw resolves, it lists all files of the package to
// learn whether a directory exists. That takes most of its time, so this file caches the answers.
import { Package } from '@arethetypeswrong/core';

const { directoryExists } = Package.prototype;
const caches = new WeakMap();

Package.prototype.directoryExists = function (path) {
  if (!caches.has(this)) caches.set(this, new Map());
  const answers = caches.get(this);
  if (!answers.has(path)) answers.set(path, directoryExists.call(this, path));
  return answers.get(path);
};

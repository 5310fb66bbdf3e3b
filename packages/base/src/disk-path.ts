import { assert } from './assert.ts';

/**
 * Asserts that a path is valid for `Disk`: it is relative to the root folder, its parts are separated by
 * `/`, and no part is empty, `.` or `..`. The empty string names the root folder itself.
 */
export function assertDiskPath(path: string): void {
  if (path === '') return;
  assert(!/[\\\0]/.test(path), () => `disk path ${JSON.stringify(path)} holds a backslash or NUL`);
  for (const part of path.split('/')) {
    assert(
      part !== '' && part !== '.' && part !== '..',
      () => `disk path ${JSON.stringify(path)} is not a plain relative path`,
    );
  }
}

/** The folder that contains the path; the empty string at the top level. */
export function parentPath(path: string): string {
  const slash = path.lastIndexOf('/');
  return slash < 0 ? '' : path.slice(0, slash);
}

/** The last part of a path. */
export function baseName(path: string): string {
  return path.slice(path.lastIndexOf('/') + 1);
}

/** Joins a folder (empty for the root) and a name. */
export function joinPath(folder: string, name: string): string {
  return folder === '' ? name : `${folder}/${name}`;
}

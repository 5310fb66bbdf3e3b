import { statSync } from 'node:fs';

/** Whether others cannot read the file of a key. Windows has no such modes. */
export function isPrivateFile(path: string): boolean {
  if (process.platform === 'win32') return true;
  const { mode, uid } = statSync(path);
  // Kubernetes mounts secrets as files of root that the group of the process can read.
  return (mode & (uid === 0 ? 0o037 : 0o077)) === 0;
}

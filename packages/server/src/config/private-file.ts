import { statSync } from 'node:fs';

/** Whether a key file is unreadable to other users. Windows has no such file modes. */
export function isPrivateFile(path: string): boolean {
  if (process.platform === 'win32') return true;
  const { mode, uid } = statSync(path);
  // Kubernetes mounts secrets as root-owned files that the process reads through its group, so allow that.
  return (mode & (uid === 0 ? 0o037 : 0o077)) === 0;
}

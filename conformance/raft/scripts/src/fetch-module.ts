import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { hasGo } from '@themisdb/testing/go';

const MODULE = 'go.etcd.io/raft/v3';
const VERSION = 'v3.7.0';

export type FetchResult =
  { readonly ok: true; readonly dir: string } | { readonly ok: false; readonly reason: string };

/**
 * Downloads etcd's library as a Go module and returns its location in the module cache. Its scripts are
 * read in place.
 */
export function fetchRaftModule(): FetchResult {
  if (!hasGo()) return { ok: false, reason: 'the go command is not installed' };
  const scratch = mkdtempSync(join(tmpdir(), 'raft-scripts-'));
  try {
    writeFileSync(join(scratch, 'go.mod'), 'module scratch\n\ngo 1.27\n');
    const output = execFileSync('go', ['mod', 'download', '-json', `${MODULE}@${VERSION}`], {
      cwd: scratch,
      encoding: 'utf8',
      env: { ...process.env, GOFLAGS: '-mod=mod' },
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    return { ok: true, dir: dirOf(output) };
  } finally {
    rmSync(scratch, { recursive: true, force: true });
  }
}

function dirOf(output: string): string {
  const parsed: unknown = JSON.parse(output);
  if (typeof parsed === 'object' && parsed !== null && 'Dir' in parsed) return String(parsed.Dir);
  throw new Error(`go mod download told no directory for ${MODULE}@${VERSION}`);
}

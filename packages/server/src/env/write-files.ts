import { mkdirSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Files } from '@themisdb/pki';

/** Writes each file atomically. Key files are readable only by their owner. */
export function writeFiles(folder: string, files: Files): void {
  mkdirSync(folder, { recursive: true });
  for (const [name, text] of Object.entries(files)) {
    const path = join(folder, name);
    writeFileSync(`${path}.new`, text, {
      mode: name.endsWith('.key') ? 0o600 : 0o644,
      flush: true,
    });
    renameSync(`${path}.new`, path);
  }
}

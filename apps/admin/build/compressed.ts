import { readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { constants, gzip } from 'node:zlib';
import type { Plugin } from 'vite';

/** Writes `name.gz` next to each compressible file, so that the server need not compress at run time. */
export function compressed(): Plugin {
  return {
    name: 'themis-compressed',
    apply: 'build',
    async writeBundle({ dir }) {
      const entries = await readdir(dir!, { recursive: true, withFileTypes: true });
      const files = entries.filter((entry) => entry.isFile() && !entry.name.endsWith('.gz'));
      await Promise.all(files.map((file) => compress(join(file.parentPath, file.name))));
    },
  };
}

async function compress(path: string): Promise<void> {
  const whole = await readFile(path);
  const small = await promisify(gzip)(whole, { level: constants.Z_BEST_COMPRESSION });
  if (small.length < whole.length * 0.9) await writeFile(`${path}.gz`, small);
}

import module from 'node:module';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

/**
 * Lets Node.js keep the bytecode of the modules that are loaded from now on. Node.js 20 has no such cache.
 *
 * The cache lies in the installation, which only those can write who could also change its code. Node's default is in the
 * folder of temporary files, where another user could plant code. A read-only installation has no cache.
 */
export function enableCompileCache(): void {
  const folder = join(
    dirname(fileURLToPath(import.meta.url)),
    '../../node_modules/.cache/bytecode',
  );
  (module as { enableCompileCache?(folder: string): unknown }).enableCompileCache?.(folder);
}

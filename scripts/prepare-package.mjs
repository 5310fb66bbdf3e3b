// npm's `prepare` script. For an installation from git, it builds the package of `npm run pack` in the root of the repository.
// @ts-check
import { execFileSync } from 'node:child_process';
import { isAbsolute } from 'node:path';
import { fileURLToPath } from 'node:url';

// npm also runs this script after installing a clone's dependencies. It names a folder only when it is about to pack that.
if (isAbsolute(process.env['npm_package_resolved'] ?? '')) {
  const pack = fileURLToPath(new URL('pack.mjs', import.meta.url));
  // The tools are installed into the clone, even if the package is installed with --global or --omit=dev.
  const inherited = Object.entries(process.env).filter(
    ([name]) => !/^npm_config_(global|location|prefix|local_prefix|omit)$/i.test(name),
  );
  const env = { ...Object.fromEntries(inherited), npm_config_include: 'dev' };
  execFileSync(process.execPath, [pack, '--in-place'], { env, stdio: 'inherit' });
}

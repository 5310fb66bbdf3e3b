import type * as RocksDB from '@themisdb/kv-rocksdb';
import { themisError } from '@themisdb/protocol';

const remedies: readonly (readonly [RegExp, string])[] = [
  [/libatomic/, 'Install libatomic (the package libatomic1 on Debian and Ubuntu).'],
  [
    /GLIBC|CXXABI|musl|ld-linux|Error relocating|libstdc/,
    'It needs glibc 2.34 and the libstdc++ of GCC 12, as in Debian 12 or Ubuntu 22.04; Alpine, RHEL 9 and Debian 11 lack them.',
  ],
  [/addons is disabled/, 'Start Node.js without --no-addons.'],
  [/Cannot find/, 'There is no binary for this platform, or a bundler has left it out.'],
];

const alternatives = 'The client, openInMemory() and --engine memory work without it.';

/** Loads the native library on first use, because the client and the memory engine work without it. @throws CONFIG_INVALID */
export async function loadRocksDB(): Promise<typeof RocksDB> {
  // The binding calls functions of libuv that these runtimes lack, which ends the process.
  const runtime = 'bun' in process.versions ? 'Bun' : 'deno' in process.versions && 'Deno';
  if (runtime)
    throw themisError('CONFIG_INVALID', {
      message: `RocksDB cannot be loaded under ${runtime}. Run \`npx themisdb start --data FOLDER\` with Node.js first; open(FOLDER) then joins that server. ${alternatives}`,
    });
  try {
    return await import('@themisdb/kv-rocksdb');
  } catch (error) {
    throw loadFailure(error as Error);
  }
}

export function loadFailure(error: Error): Error {
  const reason = (error.cause instanceof Error ? error.cause : error).message.split('\n')[0]!;
  const remedy =
    remedies.find(([pattern]) => pattern.test(reason))?.[1] ??
    'See the platforms in docs/install.md.';
  return themisError('CONFIG_INVALID', {
    message: `RocksDB cannot be loaded on ${process.platform}-${process.arch} (${reason}). ${remedy} ${alternatives}`,
    cause: error,
  });
}

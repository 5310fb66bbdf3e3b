/**
 * Limits glibc's allocator to two arenas, unless `MALLOC_ARENA_MAX` is set. By default every thread has its own arena, which
 * keeps the most memory that it has ever held. RocksDB's caches move among the threads of the pool, so each thread would waste
 * about 20 MiB of `memoryBytes`.
 *
 * glibc reads the variable only at startup, so this function replaces the program with itself, under the same process id.
 * Node 20 cannot do that, which is why `npm start`, the image and the systemd unit set the variable.
 */
export function limitArenas(): void {
  const { env, execPath, execArgv, argv } = process;
  // The channel to a parent process would be closed.
  if (process.platform !== 'linux' || process.connected || 'MALLOC_ARENA_MAX' in env) return;
  // So would the descriptors that the process has inherited, which Node.js marks close-on-exec.
  const variables = Object.entries(env).filter(([name]) => name.startsWith('THEMIS_'));
  const settings = [...argv, ...variables.map(([, value]) => value ?? '')];
  if (settings.some((each) => /\/(dev|proc\/[^/]+)\/fd\//.test(each))) return;
  const newer = process as { execve?(file: string, args: string[], variables: object): never };
  newer.execve?.(execPath, [execPath, ...execArgv, ...argv.slice(1)], {
    ...env,
    MALLOC_ARENA_MAX: '2',
  });
}

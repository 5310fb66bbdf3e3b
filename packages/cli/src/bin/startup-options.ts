const noEval = '--disallow-code-generation-from-strings';

/**
 * Applies two options that are read only at startup, by replacing the program with itself under the same process id. That needs
 * Linux and Node 22.15, which is why `npm start`, the image and the systemd unit set both themselves.
 *
 * - `eval` and `new Function` are disabled. The first line of the command cannot do that, because BusyBox has no `env -S`.
 * - glibc's allocator gets two arenas, unless `MALLOC_ARENA_MAX` is set. By default every thread has its own arena, which keeps the
 *   most memory that it has ever held. RocksDB's caches move among the threads, so each would waste about 20 MiB of `memoryBytes`.
 */
export function applyStartupOptions(): void {
  const { env, execPath, execArgv, argv } = process;
  const hasFlag = [...execArgv, env['NODE_OPTIONS']].some((each) => each?.includes(noEval));
  if (hasFlag && 'MALLOC_ARENA_MAX' in env) return;
  // The channel to a parent process would be closed.
  if (process.platform !== 'linux' || process.connected) return;
  // So would the descriptors that the process has inherited, which Node.js marks close-on-exec.
  const variables = Object.entries(env).filter(([name]) => name.startsWith('THEMIS_'));
  const settings = [...argv, ...variables.map(([, value]) => value ?? '')];
  if (settings.some((each) => /\/(dev|proc\/[^/]+)\/fd\//.test(each))) return;
  const newer = process as { execve?(file: string, args: string[], variables: object): never };
  newer.execve?.(execPath, [execPath, noEval, ...execArgv, ...argv.slice(1)], {
    MALLOC_ARENA_MAX: '2',
    ...env,
  });
}

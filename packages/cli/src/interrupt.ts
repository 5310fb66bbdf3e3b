import type { Terminal } from './terminal.ts';

/**
 * The parent's process ID. It is read at startup, because the parent may exit while a server is still
 * opening its data.
 */
const initialParent = process.ppid;

/**
 * Calls `ask` on the first Ctrl-C or SIGTERM, so that work can stop at a safe point. A second signal
 * terminates the process as usual. Returns a function that removes the handlers.
 */
export function onInterrupt(ask: () => void): () => void {
  const release = (): void => {
    process.off('SIGINT', once);
    process.off('SIGTERM', once);
  };
  const once = (): void => {
    release();
    ask();
  };
  process.on('SIGINT', once);
  process.on('SIGTERM', once);
  return release;
}

/**
 * Calls `stop` once if the `npx` process that started this command is terminated. npx runs the command
 * through a shell, and forwards SIGTERM only to that shell. The command gets no signal, so it watches for a
 * change of its parent process instead.
 */
export function onNpxExit(variables: Terminal['variables'], stop: () => void): void {
  const { npm_lifecycle_event: event, npm_lifecycle_script: command = '' } = variables;
  if (event !== 'npx' || !command.includes('themis')) return;
  const timer = setInterval(() => {
    if (process.ppid === initialParent) return;
    clearInterval(timer);
    stop();
  }, 250).unref();
}

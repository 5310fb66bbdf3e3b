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
 * Calls `stop` once if the `npx` that started this command is terminated. npx forwards SIGTERM only to
 * the intermediate shell, so the command can detect this only by the change of its parent process.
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

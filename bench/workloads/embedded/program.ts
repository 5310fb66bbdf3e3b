import { fork } from 'node:child_process';
import { once } from 'node:events';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import type { Context } from '../../harness/workload.ts';
import type { Place } from './drivers.ts';
import type { Setup, Task } from './program-process.ts';

/** A process that has a database open. */
export interface Program {
  readonly pid: number;
  perform(task: Task, count: number): Promise<void>;
  stop(): Promise<void>;
}

export function placeOfThemis({ folder, command }: Context, name: string): Place {
  const library = createRequire(command).resolve('themisdb');
  return { system: 'ThemisDB', location: join(folder, name), library };
}

export async function startProgram(setup: Setup, execArgv: string[] = []): Promise<Program> {
  const child = fork(new URL('program-process.js', import.meta.url), [JSON.stringify(setup)], {
    execArgv,
  });
  const exit = once(child, 'exit');
  async function reply(): Promise<void> {
    if (await Promise.race([once(child, 'message').then(() => false), exit]))
      throw new Error(`the program with ${setup.system} has failed`);
  }
  await reply();
  return {
    pid: child.pid!,
    perform(task, count) {
      child.send([task, count]);
      return reply();
    },
    async stop() {
      if (child.connected) child.disconnect();
      await exit;
    },
  };
}

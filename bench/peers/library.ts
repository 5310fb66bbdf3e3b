import { spawn, spawnSync } from 'node:child_process';
import { createInterface } from 'node:readline';
import { benchPath } from '../harness/paths.ts';

export type Rows = readonly (readonly unknown[])[];

/** A process that answers queries with parameters. */
export interface System {
  readonly name: string;
  readonly pid: number;
  /** @param isUnprepared Whether to send the text with each execution, as most ORMs do. */
  query(text: string, params?: readonly unknown[], isUnprepared?: boolean): Promise<Rows>;
  stop(): Promise<void>;
}

type Library = 'tantivy' | 'Kuzu' | 'DuckDB';

export function isInstalled(name: Library): boolean {
  return spawnSync('python3', ['-c', `import ${name.toLowerCase()}`]).status === 0;
}

/** Starts a library in a child process, with one thread and its data in memory. */
export function startLibrary(name: Library, ...args: readonly string[]): System {
  if (!isInstalled(name))
    throw new Error(`this workload needs "pip install ${name.toLowerCase()}"`);
  const script = benchPath('peers/library_peer.py');
  const child = spawn('python3', [script, name, ...args], { stdio: ['pipe', 'pipe', 'inherit'] });
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  return {
    name,
    pid: child.pid!,
    async query(text, params = []) {
      child.stdin.write(`${JSON.stringify([text, params])}\n`);
      const next = await lines.next();
      if (next.done === true) throw new Error(`${name} has ended`);
      return JSON.parse(next.value) as Rows;
    },
    stop: async () => void child.stdin.end(),
  };
}

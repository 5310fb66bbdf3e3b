import { spawn, spawnSync } from 'node:child_process';
import { createInterface } from 'node:readline';
import { benchPath } from '../harness/paths.ts';

/** An in-memory tantivy index in a child process, queried through a pipe. */
export interface Tantivy {
  readonly pid: number;
  /** The keys of the ten best texts. */
  search(query: string): Promise<readonly string[]>;
  stop(): void;
}

/**
 * Resolves when the file is indexed. If tantivy is not installed, prints the reason and returns
 * undefined.
 */
export async function startTantivy(textsPath: string): Promise<Tantivy | undefined> {
  if (spawnSync('python3', ['-c', 'import tantivy']).status !== 0) {
    console.error('  tantivy is not installed (pip install tantivy): measured without it.');
    return undefined;
  }
  const script = benchPath('peers/tantivy_peer.py');
  const child = spawn('python3', [script, textsPath], { stdio: ['pipe', 'pipe', 'inherit'] });
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  const nextLine = async (): Promise<string> => {
    const next = await lines.next();
    if (next.done === true) throw new Error('tantivy has ended');
    return next.value;
  };
  await nextLine();
  return {
    pid: child.pid!,
    search: async (query) => {
      child.stdin.write(`${query}\n`);
      return JSON.parse(await nextLine()) as string[];
    },
    stop: () => void child.stdin.end(),
  };
}

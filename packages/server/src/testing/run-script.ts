import { execFile } from 'node:child_process';
import { promisify } from 'node:util';

/** On Linux, `maxRSS` starts at the size of the parent process, whereas `VmHWM` starts at zero. */
const prelude = String.raw`
  import { readFileSync } from 'node:fs';
  const peakRssBytes = () => 1024 * (process.platform === 'linux'
    ? /VmHWM:\s*(\d+)/.exec(readFileSync('/proc/self/status', 'latin1'))[1]
    : process.resourceUsage().maxRSS);
`;

/** Runs JavaScript, which may call `peakRssBytes()`, in a new process. Returns its output. */
export async function runScript(script: string, ...args: readonly string[]): Promise<string> {
  const flags = ['--input-type=module', '--eval', prelude + script, ...args];
  return (await promisify(execFile)(process.execPath, flags)).stdout;
}

import { execFile } from 'node:child_process';
import { promisify } from 'node:util';

const untilUrl = new URL('../../../testing/dist/until.js', import.meta.url).href;

/** On Linux, `maxRSS` starts at the size of the parent process, whereas `VmHWM` starts at zero. */
const prelude = String.raw`
  import { readFileSync } from 'node:fs';
  const peakRssBytes = () => 1024 * (process.platform === 'linux'
    ? /VmHWM:\s*(\d+)/.exec(readFileSync('/proc/self/status', 'latin1'))[1]
    : process.resourceUsage().maxRSS);
  async function untilIdle() {
    const { until } = await import(${JSON.stringify(untilUrl)});
    let start;
    const busyMicroseconds = () => {
      const used = start === undefined ? Infinity : process.cpuUsage(start).user;
      start = process.cpuUsage();
      return used;
    };
    await until(busyMicroseconds, (used) => used <= 5000, { pauseMs: 500 });
  }
`;

/**
 * Runs JavaScript in a new process, and returns its output. The script may call `peakRssBytes()`, and
 * `untilIdle()` to wait for its background threads.
 */
export async function runScript(script: string, ...args: readonly string[]): Promise<string> {
  const flags = ['--input-type=module', '--eval', prelude + script, ...args];
  return (await promisify(execFile)(process.execPath, flags)).stdout;
}

// Runs a server like serve.ts, without its bugs. The SQL function `longest_turn_ms()` returns the longest turn of the event
// loop since its last call, in processor time.
import { silentLog } from '@themisdb/base';
import { builtIns } from '@themisdb/sql';
import { threadCpuMs } from '@themisdb/testing/thread-time';
import { makeConfig } from '../config/config.ts';
import { startServer } from '../server.ts';

let lastMs = threadCpuMs();
let longestMs = 0;

function endTurn(): void {
  const nowMs = threadCpuMs();
  longestMs = Math.max(longestMs, nowMs - lastMs);
  lastMs = nowMs;
}

function takeLongestMs(): number {
  endTurn();
  const ms = longestMs;
  longestMs = 0;
  return ms;
}

setInterval(endTurn, 10);
builtIns().define('longest_turn_ms() → float8', takeLongestMs, { volatility: 'volatile' });

const [folder, flags] = process.argv.slice(2) as [string, string];
const config = makeConfig({ port: 0, data: folder, ...(JSON.parse(flags) as object) });
const server = await startServer(config, { watchdog: true, log: silentLog });
process.stdout.write(`${server.url}\n`);

import type { Log } from '@themisdb/base';
import { planProcesses } from '../../config/processes.ts';
import type { ServerConfig } from '../../config/server-config.ts';

const sampleMs = 10_000;
const samplesMin = 6;
const saturated = 0.9;

/** Suggests the setting `processes` once, if the event loop stays saturated and the machine has room. Returns a function that stops. */
export function suggestProcesses(config: ServerConfig, log: Log): () => void {
  const { sessions } = planProcesses({ ...config, processes: 'auto' });
  if (sessions === 0) return () => {};
  let before = performance.eventLoopUtilization();
  let busySamples = 0;
  const timer = setInterval(() => {
    const now = performance.eventLoopUtilization();
    const { utilization } = performance.eventLoopUtilization(now, before);
    before = now;
    busySamples = utilization >= saturated ? busySamples + 1 : 0;
    if (busySamples < samplesMin) return;
    clearInterval(timer);
    log.write(
      'info',
      `the event loop has been saturated for a minute; with --processes auto, ${sessions} processes would serve the clients`,
    );
  }, sampleMs).unref();
  return () => clearInterval(timer);
}

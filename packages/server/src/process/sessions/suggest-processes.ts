import type { Log } from '@themisdb/base';

const sampleMs = 10_000;
const samplesMin = 6;
const saturated = 0.9;

/**
 * Suggests the setting `processes` once, if the event loop stays saturated. Returns a function that stops.
 * @param sessions The number of session processes for which the machine has room.
 */
export function suggestProcesses(sessions: number, log: Log): () => void {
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

import { writeSync } from 'node:fs';
import { Session } from 'node:inspector';
import { workerData } from 'node:worker_threads';
import type { QueryIdentity } from '@themisdb/base';
import { hideLiterals } from '@themisdb/aql';
import type { ServerConfig } from '../../config/server-config.ts';
import { makeJsonLog } from '../../env/node-log.ts';
import { Pulse } from './pulse.ts';
import { StallDetector, type Finding, type Sample } from './stall-detector.ts';

// The entry point of the watchdog thread.

export interface WatchdogData {
  readonly memory: SharedArrayBuffer;
  readonly stallMs: number;
  readonly diskStallMs: number;
  readonly blockingReadFlag: Int32Array;
  readonly logLevel: ServerConfig['logLevel'];
}

/** The exit code after a hung event loop (EX_TEMPFAIL in sysexits.h), which asks for a restart. */
const lostExitCode = 75;
const wakeMs = 500;
const exitMsMax = 5000;

const { memory, stallMs, diskStallMs, blockingReadFlag, logLevel } = workerData as WatchdogData;
const pulse = new Pulse(memory);
const log = makeJsonLog({ level: logLevel, write });
const detector = new StallDetector(stallMs, sample(), diskStallMs);
let query: QueryIdentity | undefined;

const timer = setInterval(() => {
  const finding = detector.take(sample());
  if (finding === undefined) return;
  if (finding.state !== 'released') query = pulse.query;
  try {
    report(finding);
  } finally {
    if (finding.state === 'lost' || finding.state === 'disk') endProcess();
  }
}, wakeMs);

/** A worker's `process.stderr` writes through the main thread, which may be blocked. */
function write(line: string): void {
  try {
    writeSync(2, line);
  } catch {
    // The pipe is closed or full. The watchdog must keep running without its log.
  }
}

function sample(): Sample {
  const { user, system } = process.cpuUsage();
  const isReading = Atomics.load(blockingReadFlag, 0) === 1;
  return { beats: pulse.beats, isReading, atMs: performance.now(), cpuMs: (user + system) / 1000 };
}

function report({ state, heldMs, cpuMs }: Finding): void {
  const shown = query && { ...query, text: hideLiterals(query.text) };
  const fields = { heldMs, cpuMs, query: shown };
  const cause = query === undefined ? '(not by a query)' : `by query ${query.id}`;
  const blocked = `event loop blocked for ${heldMs} ms ${cause}`;
  if (state === 'released') log.write('warn', 'event loop resumed', fields);
  else if (state === 'held') log.write('warn', blocked, fields);
  else if (state === 'disk')
    log.write('error', 'the disk has stalled in a read: exiting (limits.diskStallMs)', fields);
  else {
    log.write('error', `${blocked}: exiting with code ${lostExitCode} (limits.stallMs)`, fields);
  }
}

/**
 * Exits the process through the inspector, which can interrupt JavaScript on the main thread.
 * `process.exit` would end only this thread, and PID 1 in a container cannot kill itself with a signal.
 * SIGKILL is the fallback for native code, which the inspector cannot interrupt.
 */
function endProcess(): void {
  clearInterval(timer);
  setTimeout(() => process.kill(process.pid, 'SIGKILL'), exitMsMax);
  const session = new Session();
  session.connectToMainThread();
  session.post('Runtime.evaluate', { expression: `process.reallyExit(${lostExitCode})` });
}

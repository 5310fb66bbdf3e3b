import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { freePortRange } from '@themisdb/testing/server-process';

/** A dedicated VictoriaMetrics server. It flushes every few seconds, so a crash loses the latest points. */
export interface VictoriaMetrics {
  readonly url: string;
  readonly pid: number;
  stop(): Promise<void>;
}

const command = 'victoria-metrics';

/** Starts VictoriaMetrics. If it is not installed, prints the reason and returns undefined. */
export async function startVictoriaMetrics(folder: string): Promise<VictoriaMetrics | undefined> {
  try {
    execFileSync(command, ['--version'], { stdio: 'ignore' });
  } catch {
    console.error(
      'VictoriaMetrics is not installed (Debian package victoria-metrics): measured without it.',
    );
    return undefined;
  }
  const address = `127.0.0.1:${await freePortRange(1)}`;
  const flags = [
    `-storageDataPath=${folder}`,
    `-httpListenAddr=${address}`,
    '-retentionPeriod=100y',
    '-loggerLevel=ERROR',
  ];
  const child = spawn(command, flags, { stdio: 'ignore' });
  const url = `http://${address}`;
  for (let i = 0; ; i++) {
    if (i === 300 || child.exitCode !== null) throw new Error('VictoriaMetrics did not start');
    try {
      if ((await fetch(`${url}/health`)).ok) break;
    } catch {
      // Not listening yet.
    }
    await new Promise((resolve) => setTimeout(resolve, 100));
  }
  return {
    url,
    pid: child.pid!,
    stop: async () => {
      if (child.exitCode !== null) return;
      child.kill('SIGTERM');
      await once(child, 'exit');
    },
  };
}

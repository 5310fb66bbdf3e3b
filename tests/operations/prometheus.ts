import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { freePorts } from '@themisdb/testing/server-process';
import { until } from '@themisdb/testing/until';

export const deployFolder: string = fileURLToPath(
  new URL('../../deploy/prometheus', import.meta.url),
);
export const ruleFiles: readonly string[] = ['alerts.yaml', 'security-alerts.yaml'];

export function readDeployed(name: string): string {
  return readFileSync(join(deployFolder, name), 'utf8');
}

/** A real Prometheus with the shipped files, but with short intervals and no waiting before an alert fires. */
export class Prometheus {
  readonly #url: string;
  readonly #folder: string;
  readonly #child: ChildProcess;

  private constructor(address: string, folder: string) {
    this.#url = `http://${address}`;
    this.#folder = folder;
    const flags = ['--config.file=prometheus.yml', `--web.listen-address=${address}`];
    this.#child = spawn('prometheus', [...flags, '--storage.tsdb.path=data'], {
      cwd: folder,
      stdio: 'ignore',
    });
  }

  /** @param secured The root certificate and the API key for a secured cluster. */
  static async start(
    urls: readonly string[],
    secured?: { readonly ca: string; readonly key: string },
  ): Promise<Prometheus> {
    const folder = mkdtempSync(join(tmpdir(), 'themis-prometheus-'));
    const write = (name: string, text: string): void => writeFileSync(join(folder, name), text);
    let config = readDeployed('prometheus.yml')
      .replaceAll('15s', '1s')
      .replace(/(?<=targets: ).*/, JSON.stringify(urls.map((url) => new URL(url).host)));
    if (secured !== undefined) {
      config = config.replaceAll(/# (?= *\w+:)/g, '').replaceAll('/etc/prometheus/', '');
      write('themisdb.key', secured.key);
      write('themisdb-root.crt', secured.ca);
    }
    write('prometheus.yml', config);
    for (const name of ruleFiles) write(name, readDeployed(name).replaceAll(/^ +for: .*\n/gm, ''));
    return new Prometheus(`127.0.0.1:${(await freePorts(1))[0]!}`, folder);
  }

  /** Whether an expression has any series. None has while Prometheus starts. */
  async has(expression: string): Promise<boolean> {
    const url = `${this.#url}/api/v1/query?query=${encodeURIComponent(expression)}`;
    const response = await fetch(url).catch(() => undefined);
    if (response === undefined || response.status === 503) return false;
    const body = (await response.json()) as { error?: string; data: { result: unknown[] } };
    if (body.error !== undefined) throw new Error(`${expression}: ${body.error}`);
    return body.data.result.length > 0;
  }

  async until(expression: string, timeoutMs: number = 240_000): Promise<void> {
    const read = async (): Promise<{ expression: string; hasData: boolean }> => ({
      expression,
      hasData: await this.has(expression),
    });
    await until(read, ({ hasData }) => hasData, { pauseMs: 300, timeoutMs });
  }

  async stop(): Promise<void> {
    if (this.#child.kill('SIGKILL')) await once(this.#child, 'exit');
    rmSync(this.#folder, { recursive: true });
  }
}

/** Returns the expression that has data while an alert fires. */
export function firing(alert: string): string {
  return `ALERTS{alertname="${alert}", alertstate="firing"}`;
}

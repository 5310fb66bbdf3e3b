import type { Catalog } from '@themisdb/catalog';
import type { NamespaceUsage } from '@themisdb/protocol';
import type { SqlConnections } from '../contract/sql-connections.ts';
import type { MetricsRegistry } from '../telemetry/metrics-registry.ts';
import { namespacesMax, otherNamespaces } from '../telemetry/namespace-labels.ts';

export interface Usage {
  requests: number;
  request_ms: number;
  refused: number;
}

export type UsageReport = Omit<NamespaceUsage, 'bytes' | 'limits'>;

const noUsage = (): Usage => ({ requests: 0, request_ms: 0, refused: 0 });

/** Counts the work that this process has done for each namespace since its start. */
export class UsageCounters {
  readonly #catalog: () => Catalog;
  readonly #connections: SqlConnections;
  readonly #byNamespace = new Map<string, Usage>();
  readonly #other = noUsage();
  #known = { version: -1, namespaces: new Set<string>() };

  constructor(catalog: () => Catalog, connections: SqlConnections) {
    this.#catalog = catalog;
    this.#connections = connections;
  }

  of(namespace: string): Usage {
    let usage = this.#byNamespace.get(namespace);
    if (usage !== undefined) return usage;
    if (!this.#followCatalog().has(namespace) || this.#byNamespace.size >= namespacesMax)
      return this.#other;
    this.#byNamespace.set(namespace, (usage = noUsage()));
    return usage;
  }

  report(): UsageReport[] {
    this.#followCatalog();
    const connections = new Map<Usage, number>();
    for (const { namespace } of this.#connections.values()) {
      const usage = this.of(namespace);
      connections.set(usage, (connections.get(usage) ?? 0) + 1);
    }
    return [...this.#byNamespace, [otherNamespaces, this.#other] as const].map(
      ([namespace, usage]) => ({ namespace, connections: connections.get(usage) ?? 0, ...usage }),
    );
  }

  register(registry: MetricsRegistry): void {
    const each = (valueOf: (usage: UsageReport) => number) => () =>
      this.report().map((usage) => ['namespace', usage.namespace, valueOf(usage)] as const);
    registry.counted(
      'themis_namespace_requests_total',
      'Requests for data, and SQL statements, that this node has admitted.',
      each(({ requests }) => requests),
    );
    registry.counted(
      'themis_namespace_request_seconds_total',
      'Time that these requests have taken, without subscriptions and long polls.',
      each(({ request_ms }) => request_ms / 1000),
    );
    registry.counted(
      'themis_namespace_refused_total',
      'Requests and connections that a limit of the namespace has refused.',
      each(({ refused }) => refused),
    );
    registry.gauge(
      'themis_namespace_connections',
      'Connections of PostgreSQL clients.',
      each(({ connections }) => connections),
    );
  }

  /** Forgets the namespaces that have been dropped, and returns the others. */
  #followCatalog(): ReadonlySet<string> {
    const catalog = this.#catalog();
    if (catalog.version === this.#known.version) return this.#known.namespaces;
    const namespaces = new Set(catalog.namespaces());
    for (const name of this.#byNamespace.keys())
      if (!namespaces.has(name)) this.#byNamespace.delete(name);
    this.#known = { version: catalog.version, namespaces };
    return namespaces;
  }
}

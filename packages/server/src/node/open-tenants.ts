import { fromAllNodes } from '../requests/node-reports.ts';
import type { Services } from '../requests/services.ts';
import { DiskMeter } from '../tenants/disk-meter.ts';
import { RequestRates } from '../tenants/request-rates.ts';
import { UsageCounters } from '../tenants/usage-counters.ts';

/**
 * Connects the limits and the counters of namespaces to the other nodes.
 *
 * @param running The meter of an embedded database, which has no other nodes.
 */
export function openTenants(
  parts: Pick<Services, 'data' | 'metrics' | 'sqlConnections' | 'database'>,
  services: () => Services,
  running: DiskMeter | undefined,
): Services['tenants'] {
  const { data, database, metrics, sqlConnections } = parts;
  const disk = running ?? new DiskMeter(data, database);
  if (running === undefined)
    disk.start(async () => (await fromAllNodes(services(), 'namespaceBytes')).found.flat());
  const rates = new RequestRates(data.env, async () => {
    const { servingIds, nodeId } = services().cluster.nodes;
    const others = servingIds.filter((id) => id !== nodeId);
    return (await fromAllNodes(services(), 'namespaceDemand', undefined, others)).found.flat();
  });
  const usage = new UsageCounters(() => database.store.catalog(), sqlConnections);
  usage.register(metrics.ofNamespaces);
  return { disk, rates, usage };
}

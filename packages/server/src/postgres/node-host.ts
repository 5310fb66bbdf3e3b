import { nodesOfConnection, sqlOperation } from '../contract/sql-connections.ts';
import { monitorOf } from '../requests/monitoring.ts';
import { fromAllNodes } from '../requests/node-reports.ts';
import {
  admit,
  admitToNamespace,
  authorize,
  recordEnd,
  recordFailure,
  takeTurn,
} from '../requests/pipeline.ts';
import type { Services } from '../requests/services.ts';
import {
  auditErasures,
  forwardStatement,
  observeStatements,
  shipStatement,
} from '../requests/sql-requests.ts';
import type { PostgresHost } from './host.ts';
import { logIn } from './login.ts';

const cancelDeadlineMs = 5_000;

/** Passes the statements of PostgreSQL clients through the request pipeline of a node. */
export function nodeHost(services: Services): PostgresHost<Services> {
  const { cluster, metrics, audit } = services;
  const { method, path } = sqlOperation;
  const operation = {
    name: `${method} ${path}`,
    metrics: metrics.forRoute(method, path),
    isInteractive: true,
  };
  return {
    services,
    catchUp: services.data.catchUp,
    logIn: (wire, client, user) => logIn(services, wire, client, user),
    sessionHooks: (batch) => ({
      routing: {
        forward: (statement, signal) => forwardStatement(batch, statement, signal),
        ship: (node, statement, signal) => shipStatement(batch, node, statement, signal),
      },
      audited: auditErasures(batch),
      beforeStatement: observeStatements(batch),
      monitor: monitorOf(batch),
    }),
    onRemoval: (listener) =>
      cluster.leadership.onChange(() => {
        if (cluster.isRemoved) listener();
      }),
    onDiskStall: (listener) => services.data.diskHealth.onStall(listener),
    recordDenial: (who, address) => audit.count('ACCESS_DENIED', { who, address, method }),
    cancelOnOtherNodes(key) {
      const { nodes } = cluster;
      const owners = nodesOfConnection(key.processId, nodes.servingIds).filter(
        (id) => id !== nodes.nodeId,
      );
      return Promise.allSettled(
        owners.map(async (id) =>
          nodes.reportAt(id, { report: 'cancelStatement', key }, cancelDeadlineMs),
        ),
      );
    },
    async countConnections(namespace) {
      const { found } = await fromAllNodes(services, 'namespaceConnections', () => ({ namespace }));
      return found.reduce((sum, count) => sum + count, 0);
    },
    recordRefusal: (namespace) => void services.tenants.usage.of(namespace).refused++,
    admit(batch, isCounted) {
      cluster.mustBeAbleToServe();
      if (!isCounted) admit(batch);
      // Only a forwarded request can have to wait here.
      void authorize(batch, 'query:run');
      if (!isCounted) admitToNamespace(batch);
    },
    takeTurn,
    recordFailure,
    recordEnd: (batch, status, report) => recordEnd(batch, operation, status, report),
  };
}

export { ServerCluster } from './server-cluster.ts';
export { addressOf, urlOf, type SimServer } from './sim-server.ts';

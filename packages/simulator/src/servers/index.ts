export { ServerCluster } from './server-cluster.ts';
export { addressOf, urlOf, type SimServer } from '../world/sim-server.ts';

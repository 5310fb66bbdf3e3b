export type * from './contract.ts';
export { defaultLimits, type ChannelLimits } from './limits.ts';
export { openChannel, type ChannelOptions } from './open.ts';
export type { ChannelEnv } from './channel-end.ts';
export { goodbyeReasons, type GoodbyeReason } from './wire/faults.ts';
export type { Peer, PeerOptions, PeerState } from './peer.ts';
export { Peers } from './peers.ts';
export { serveChannels, type ChannelServer, type ServeOptions } from './serve.ts';
export {
  socketFailure,
  SocketConnection,
  type ChannelSocket,
} from './carriers/socket-connection.ts';

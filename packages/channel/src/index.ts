export type * from './contract.ts';
export { defaultLimits, type ChannelLimits } from './limits.ts';
export { openChannel, type ChannelOptions } from './endpoint/open.ts';
export type { ChannelEnv } from './endpoint/channel-end.ts';
export { goodbyeReasons, type GoodbyeReason } from './wire/faults.ts';
export type { Peer, PeerOptions, PeerState } from './endpoint/peer.ts';
export { Peers } from './endpoint/peers.ts';
export { serveChannels, type ChannelServer, type ServeOptions } from './endpoint/serve.ts';
export {
  socketFailure,
  SocketConnection,
  type ChannelSocket,
} from './transport/socket-connection.ts';
